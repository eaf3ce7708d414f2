package browser

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// The difference shows every change of a value, also one that keeps the set of its lines.
func TestKeys_Difference(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	cases := []struct{ name, stored, typed, want string }{
		{"reordered", "allow a\ndeny all\nallow b", "allow a\nallow b\ndeny all",
			"  allow a|- deny all|  allow b|+ deny all"},
		{"repeated", "a\nb", "a\nb\nb", "  a|  b|+ b"},
		{"newline", "a\n", "a", "  a|- "},
		{"far", "x\n" + strings.Repeat("=\n", 50) + "y", strings.Repeat("=\n", 50) + "y\nx",
			"- x|  =|  =|47 unchanged lines|  =|  y|+ x"},
	}
	for _, c := range cases {
		a.put("/v1/kv/"+c.name, c.stored)
	}
	p := newPage(t, a.url, "keys")
	for _, c := range cases {
		p.show("keys/" + c.name)
		p.until(`document.querySelector("textarea")?.value === ` + quote(c.stored))
		got := value[string](p, `(() => {
			const field = document.querySelector("textarea")
			field.value = `+quote(c.typed)+`
			field.dispatchEvent(new Event("input"))
			return [...document.querySelector(".diff").children].map((e) => e.textContent).join("|")
		})()`)
		p.picture("diff-" + c.name)
		if got != c.want {
			t.Errorf("%s: the difference is %q, want %q", c.name, got, c.want)
		}
	}
}

// For random texts, the edit script leads from the one to the other, and none is shorter.
func TestKeys_DifferenceIsRightAndShortest(t *testing.T) {
	t.Parallel()
	p := newPage(t, startServer(t, "host-1", "").url, "keys")
	testutil.Equal(t, value[string](p, `import("./diff.js").then(({diff}) => {
		let seed = 1
		const random = (n) => (seed = seed * 48271 % 2147483647) % n
		const lines = (n, kinds) => Array.from({length: n}, () => String(random(kinds)))
		const common = (a, b) => a.reduce((above, x) => b.reduce((row, y, j) =>
			[...row, x === y ? above[j] + 1 : Math.max(row[j], above[j + 1])], [0]),
			Array(b.length + 1).fill(0)).at(-1)
		for (let i = 0; i <= 2000; i++) {
			const huge = i === 2000 // beyond the search's limit
			const [a, b] = [0, 1].map(() => huge ? lines(5000, 1e6) : lines(random(12), 3))
			const edits = diff(a, b)
			const without = (sign) => edits.filter((e) => e.sign !== sign).map((e) => e.line).join()
			const kept = edits.filter((e) => e.sign === " ").length
			if (without("+") !== a.join() || without("-") !== b.join() || !huge && kept !== common(a, b)) {
				return JSON.stringify({a, b, edits})
			}
		}
		return ""
	})`), "")
}

func TestKeys_BinaryValueCanBeDeleted(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	a.put("/v1/kv/logo", "\xff\xd8\xff\x00")
	p := newPage(t, a.url, "keys/logo")
	p.says("Its value is not text: 4 bytes.")
	p.picture("binary-key")
	p.click("Delete...")
	p.click("Delete")
	p.says("There is no key yet")
	if _, err := a.try("GET", "/v1/kv/logo", nil); err == nil || !strings.Contains(err.Error(), "404") {
		t.Errorf("the key is still there: %v", err)
	}
}
