package labels

import (
	"maps"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/internal/text/spelling"
)

// validLabels are sets of labels for a container of -p 8081:8080, without their prefix.
var validLabels = []string{
	"8080_NAME=web 8080_CHECK_HTTP=/up 8080_CHECK_INTERVAL=5s 8080_TAGS=blue",
	"NAME=web CHECK_TCP=true CHECK_TIMEOUT=2s CHECK_DEREGISTER_AFTER=5m HOSTS=web.lan",
	"8080_NAME=web 8080_CHECK_HTTPS=/up 8080_CHECK_TLS_SKIP_VERIFY=true 8080_CHECK_HTTPS_METHOD=HEAD",
	"8080_TCP_NAME=web 8080_CHECK_TTL=30s 8080_CHECK_INITIAL_STATUS=passing 8080_CHECK_2_TCP=true",
	"8080_NAME=web 8080_WEIGHT=3 8080_WEIGHT_WARNING=2 8080_DNS_BACKUP=true DNS_PREFER=host DNS_LIMIT=2",
	"NAME=web ADDRESS_MODE=internal NETWORK=bridge 8080_CHECK_GRPC=true 8080_ENABLE_TAG_OVERRIDE=true",
	"8080_NAME=web DRAIN=5s DEREGISTER=never DEREGISTER_ON_STOP=false 8080_CHECK_DOCKER=true",
}

// mistakes change the words of a label's name, the first of which is SERVICE.
var mistakes = map[string]func(r *rand.Rand, words []string) string{
	"the host's port": func(_ *rand.Rand, words []string) string {
		return strings.Replace(strings.Join(words, "_"), "8080", "8081", 1)
	},
	"a wrong digit": func(r *rand.Rand, words []string) string {
		wrong := []string{"80", "808", "8008", "8090", "88080", "8O80", "808O"}
		return strings.Replace(strings.Join(words, "_"), "8080", wrong[r.IntN(len(wrong))], 1)
	},
	"the whole mapping": func(r *rand.Rand, words []string) string {
		return strings.Replace(strings.Join(words, "_"), "8080", "8081"+string(":_"[r.IntN(2)])+"8080", 1)
	},
	"a needless port": func(_ *rand.Rand, words []string) string {
		if words[1] == "8080" {
			return strings.Join(words, "_")
		}
		return strings.Join(slices.Insert(words, 1, "8080"), "_")
	},
	"another order": func(r *rand.Rand, words []string) string {
		r.Shuffle(len(words)-1, func(i, j int) { words[i+1], words[j+1] = words[j+1], words[i+1] })
		return strings.Join(words, "_")
	},
	"another separator": func(r *rand.Rand, words []string) string {
		at, separators := 1+r.IntN(len(words)-1), []string{"-", ".", "__", " ", ""}
		if at == 1 && words[1] != "8080" {
			separators = separators[:4] // SERVICENAME is another program's
		}
		return strings.Join(words[:at], "_") + separators[r.IntN(len(separators))] + strings.Join(words[at:], "_")
	},
	"lower case": func(r *rand.Rand, words []string) string {
		for i := r.IntN(len(words)); i < len(words); i++ {
			words[i] = strings.ToLower(words[i])
		}
		return strings.Join(words, "_")
	},
	"a blank":          func(r *rand.Rand, words []string) string { return strings.Join(words, "_") + " " },
	"a plural":         slip(func(_ *rand.Rand, word string, _ int) string { return word + "S" }),
	"a missing letter": slip(func(_ *rand.Rand, word string, i int) string { return word[:i] + word[i+1:] }),
	"a doubled letter": slip(func(_ *rand.Rand, word string, i int) string { return word[:i+1] + word[i:] }),
	"swapped letters": slip(func(_ *rand.Rand, word string, i int) string {
		i = max(i, 1)
		return word[:i-1] + word[i:i+1] + word[i-1:i] + word[i+1:]
	}),
	"a wrong letter": slip(func(r *rand.Rand, word string, i int) string {
		return word[:i] + string(rune('A'+r.IntN(26))) + word[i+1:]
	}),
}

// slip makes a mistake at a letter of one word.
func slip(change func(r *rand.Rand, word string, i int) string) func(*rand.Rand, []string) string {
	return func(r *rand.Rand, words []string) string {
		if at := r.IntN(len(words)); words[at][0] > '9' && (words[at] != "TCP" || at != 2) { // GCP_NAME may be metadata
			words[at] = change(r, words[at], r.IntN(len(words[at])))
		}
		return strings.Join(words, "_")
	}
}

// A mistyped label does what was meant, or is reported with a label that does.
func TestMistypedLabels(t *testing.T) {
	r, kinds := testutil.Rand(t), slices.Sorted(maps.Keys(mistakes))
	reader := testReader(t, func(o *Options) { o.Explicit = true })
	c, corrected := parse(t, strings.Replace(mapped, "expose 9090", "", 1)), map[string]int{}
	read := func(labels map[string]string) (Result, []string) {
		c.Labels = labels
		out := reader.read(c)
		return out, slices.Concat(out.Misspelt, out.Unusable)
	}
	for range 5000 {
		labels := map[string]string{}
		for label := range strings.FieldsSeq(validLabels[r.IntN(len(validLabels))]) {
			name, value, _ := strings.Cut(label, "=")
			labels[KeyPrefix+name] = value
		}
		want, said := read(labels)
		if len(said) > 0 || len(want.Instances) != 1 {
			t.Fatalf("%v: %q", labels, said)
		}
		asMeant := func(got Result) bool {
			return reflect.DeepEqual(got.Instances, want.Instances) && reflect.DeepEqual(got.Lifecycle, want.Lifecycle)
		}
		right, kind := slices.Sorted(maps.Keys(labels))[r.IntN(len(labels))], kinds[r.IntN(len(kinds))]
		wrong, value := mistakes[kind](r, strings.Split(right, "_")), labels[right]
		delete(labels, right)
		labels[wrong] = value
		got, said := read(labels)
		if _, field, _ := parseKey(wrong); asMeant(got) && len(said) == 0 || isOtherKey(field, right) {
			continue
		}
		i := slices.IndexFunc(said, func(text string) bool { return strings.HasPrefix(text, "label "+wrong+":") })
		if i < 0 || !nearestKey.MatchString(said[i]) {
			t.Errorf("%s, %q for %s: %q", kind, wrong, right, said)
			continue
		}
		meant := nearestKey.FindStringSubmatch(said[i])[1]
		if _, field, _ := parseKey(meant); isOtherKey(field, right) && spelling.Distance(letters(wrong), letters(meant)) == 1 {
			continue // CHECK_TCL is as near to CHECK_TCP as to CHECK_TTL
		}
		delete(labels, wrong)
		labels[meant] = value
		if got, again := read(labels); !asMeant(got) || len(again) > 0 || !strings.HasSuffix(said[i], "?") {
			t.Errorf("%s, %q for %s: %s does not help: %q", kind, wrong, right, meant, again)
		}
		corrected[kind]++
	}
	testutil.Equal(t, slices.Sorted(maps.Keys(corrected)), kinds)
}

var nearestKey = regexp.MustCompile(`(?:did you mean|no such key, and) ([^ ?]+)`)

func letters(name string) string { return strings.ReplaceAll(name, "_", "") }

// isOtherKey reports whether a mistake in the label right has led to a word with a meaning of its own.
func isOtherKey(field, right string) bool {
	_, meant, _ := parseKey(right)
	return field != meant && isKey(field) || slices.Contains(ordinaryWords, field)
}

func FuzzReports(f *testing.F) {
	for _, name := range []string{"SERVICE_8081_HTTP_CHECK", "service.<port>.nmae", "SERVICE_CHECK_2_TCP", "SERVICE_PORTS"} {
		f.Add(name, "8081")
	}
	f.Add("SERVICE_TAGS", `["a, b", "c"]`)
	f.Fuzz(func(t *testing.T, name, value string) {
		c := parse(t, mapped+named)
		c.Labels[name] = value
		r := testReader(t, nil).read(c)
		for _, report := range slices.Concat(r.Misspelt, r.Unusable) {
			if !slices.Contains(r.Hints, report) && len(r.Hints) < maxHints {
				t.Errorf("the hints lack %q", report)
			}
		}
	})
}
