package limits

import "slices"

// Remembered is the length of a list that Remember keeps.
const Remembered = 256

// Remember returns a copy of list with the names that it lacks. A list that gets too long loses its middle: the first
// names are the declared and long-standing ones, and the last are the likeliest to come back.
func Remember(list []string, names ...string) []string {
	list = slices.Clone(list)
	for _, name := range names {
		if !slices.Contains(list, name) {
			list = append(list, name)
		}
		if len(list) > Remembered {
			list = slices.Delete(list, Remembered/2, len(list)-Remembered/2)
		}
	}
	return list
}
