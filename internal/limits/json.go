package limits

import "fmt"

// JSONItems is how many items the lists of a JSON body may have in all. An item of two bytes can
// become a struct of a thousand.
const JSONItems = 20_000

// CheckJSON refuses JSON whose lists have too many items, before it is decoded. It does not
// validate the text.
func CheckJSON(text []byte) error {
	if len(text) < JSONItems { // each item takes a byte at least
		return nil
	}
	type level struct {
		list   bool
		member []byte // whose value it is
	}
	var open []level
	var last []byte // the last string
	items, fresh := 0, false
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c <= ' ' {
			continue
		}
		if fresh && c != ']' {
			if items++; items > JSONItems {
				return tooManyItems(open[len(open)-1].member)
			}
		}
		fresh = false
		switch c {
		case '"':
			end := stringEnd(text, i+1)
			last, i = text[i+1:end], end
		case '[', '{':
			if len(open) > JSONItems {
				return nil // the decoder refuses a smaller depth
			}
			open, fresh = append(open, level{c == '[', last}), c == '['
		case ']', '}':
			open = open[:max(0, len(open)-1)]
		case ',':
			fresh = len(open) > 0 && open[len(open)-1].list
		}
	}
	return nil
}

// stringEnd returns the position of the quotation mark that ends a string, or the end of text.
func stringEnd(text []byte, i int) int {
	for ; i < len(text) && text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return min(i, len(text))
}

func tooManyItems(member []byte) error {
	list := "the list"
	if len(member) > 0 {
		list = fmt.Sprintf("%.64q", member)
	}
	return fmt.Errorf("%s has too many items: the limit is %d for all lists of a request", list, JSONItems)
}
