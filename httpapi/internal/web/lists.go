package web

// List returns v, or an empty slice instead of nil: in JSON [] instead of null.
func List[T any](v []T) []T {
	if v == nil {
		return []T{}
	}
	return v
}

// Dict does the same for maps.
func Dict(m map[string]string) map[string]string {
	if m == nil {
		return map[string]string{}
	}
	return m
}

// Convert returns the result of f for each item, in a slice that is never nil.
func Convert[From, To any](items []From, f func(From) To) []To {
	out := make([]To, len(items))
	for i, item := range items {
		out[i] = f(item)
	}
	return out
}

// Where returns the matching items in a new slice.
func Where[T any](all []T, match func(T) bool) (found []T) {
	for _, x := range all {
		if match(x) {
			found = append(found, x)
		}
	}
	return found
}
