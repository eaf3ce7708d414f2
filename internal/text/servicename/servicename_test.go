package servicename

import (
	"regexp"
	"strings"
	"testing"
)

func TestLabelAndAlias(t *testing.T) {
	for name, want := range map[string][2]string{
		"Order_API": {"order-api", ""}, "“web”": {"web", ""}, "日本": {"xn--wgv71a", ""},
		"Bücher": {"xn--bcher-kva", "b-cher"}, "a日本b": {"xn--ab-6t7du0c", "a--b"},
	} {
		if got := [2]string{Label(name), Alias(name)}; got != want {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
	if long := strings.Repeat("é", 70); Label(long+"a") == Label(long+"b") {
		t.Error("long names share a label")
	}
}

func FuzzLabel(f *testing.F) {
	for _, seed := range []string{"", "a_b", "订单-80", "xn--ü", "\xff", "İ", strings.Repeat("é", 70)} {
		f.Add(seed)
	}
	valid := regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)
	f.Fuzz(func(t *testing.T, name string) {
		if label := Label(name); !valid.MatchString(label) || Label(label) != label {
			t.Errorf("%q has the label %q", name, label)
		}
	})
}
