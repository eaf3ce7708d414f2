package labels

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"berth"
	"berth/internal/text/spelling"
)

const (
	maxHintedName = 100  // bytes; no key is that long
	maxCompared   = 1000 // labels, and as many variables
)

// reportSpelling reports each label and variable of the container that looks like a misspelt key.
func (l *locator) reportSpelling() {
	names := slices.Sorted(maps.Keys(l.c.Labels))
	for _, name := range names[:min(len(names), maxCompared)] {
		l.reportName(setting{name: name, value: l.c.Labels[name], label: true})
	}
	for _, kv := range l.c.Env[:min(len(l.c.Env), maxCompared)] {
		name, value, _ := strings.Cut(kv, "=")
		l.reportName(setting{name: name, value: value})
	}
}

// reportName reports st if it is probably a misspelt key that would have an effect. The key may be set as well: then st is
// meant for another program.
func (l *locator) reportName(st setting) {
	_, field, _ := parseKey(st.name)
	if isKey(field) || len(st.name) > maxHintedName {
		return
	}
	name, value := st.name, st.value
	if before, after, found := strings.Cut(name, ":"); found && value == "" && endsInLetter.MatchString(before) {
		name, value = before, strings.TrimSpace(after) // as in Compose's `- "SERVICE_NAME: web"`
	}
	meant, ok := l.intended(name, value)
	meant.label = st.label
	// Programs have variables of their own. Without a port, only swapped letters or a slip in a check's key tell that
	// one was meant for berth.
	foreign := !st.label && meant.scope.general() && !sameLetters(meant.name, st.name) &&
		!(isCheckType(meant.field) && spelling.Distance(meant.name, st.name) == 1)
	switch {
	case !st.label && l.keys.passedOver[st.name] && (meant.field != "name" || l.keys.has(scope{}, "name")):
	case ok && !foreign && !l.keys.has(meant.scope, meant.field) && l.keys.applies(&meant):
		why := ""
		if strings.TrimSpace(name) != name {
			why = "the name has a blank"
		}
		l.keys.correct(&st, why, st.rewritten(meant.name, meant.value))
	case st.label && strings.HasPrefix(field, "check_"):
		l.keys.refuse(&st, "checks have no such key, see docs/reference/labels.md")
	case st.label && !l.keys.compat && strings.HasPrefix(st.name, KeyPrefix):
		l.reportBadPort(&st)
	}
}

// reportBadPort reports a label whose port cannot be one.
func (l *locator) reportBadPort(st *setting) {
	text, bad := badPort(st.name)
	if !bad {
		return
	}
	why := cmp.Or(text, "nothing") + " is no port: use 1 to 65535, or low-high"
	if published := l.publishedPorts(); len(published) == 1 {
		name := KeyPrefix + strconv.Itoa(published[0].Number) + st.name[len(KeyPrefix+text):]
		why = l.keys.suggest(st, why, st.rewritten(name, st.value))
	}
	l.keys.refuse(st, why)
}

var (
	endsInLetter = regexp.MustCompile(`[A-Za-z]$`)
	firstWord    = regexp.MustCompile(`^[ "'-]*([A-Za-z]+)(.+)$`)
	placeholder  = regexp.MustCompile(`(?i)<\w*port>|[$%]?\{+ ?\w*port ?\}+|\$[a-z]*port`)
	mixedNumber  = regexp.MustCompile(`^_[1-9][0-9OoIl]*_`)
	wordOrPorts  = regexp.MustCompile(`[0-9]+(-[0-9]+)?|tcp|udp|[a-z]+`)

	asDigits = strings.NewReplacer("O", "0", "o", "0", "I", "1", "l", "1")
)

// intended returns the key that name, which is none, was probably meant to be.
func (l *locator) intended(name, value string) (meant setting, ok bool) {
	m := firstWord.FindStringSubmatch(name)
	if m == nil || spelling.Distance(strings.ToUpper(m[1]), "SERVICE") > 1 {
		return meant, false
	}
	parts, ok := l.splitName(m[2])
	if !ok {
		return meant, false
	}
	field, exact := matchKey(parts.words)
	if i := slices.IndexFunc(parts.words, isProtocol); field == "" && i >= 0 && !parts.scope.general() {
		parts.scope.proto = protocolLike(parts.words[i])
		parts.words = slices.Delete(parts.words, i, i+1)
		field, exact = matchKey(parts.words)
	}
	if inner, isHosts := l.innerScope(parts.scope); isHosts {
		parts.scope = inner
	}
	if field == "" {
		field = l.paraphrased(&parts, value)
		value = valueOfCheck(field, value)
	}
	// Without a port, two mistakes are none, and service.name is another program's.
	underscore := m[2][0] == '_'
	if parts.scope.general() && !strings.HasPrefix(name, KeyPrefix) &&
		!(exact && (underscore || name == strings.ToUpper(name))) {
		return meant, false
	}
	if rest, isCheck := strings.CutPrefix(field, "check_"); isCheck {
		field = checkPrefix(parts.check) + rest
	} else if parts.check > 0 {
		return meant, false // NAME2 is one of several names
	}
	if controlKeys[field].whole {
		parts.scope = scope{}
	}
	return setting{scope: parts.scope, field: field, name: keyName(parts.scope, field), value: value}, field != ""
}

// paraphrased returns the key for a name that has not the words of any; "" for none.
func (l *locator) paraphrased(parts *nameParts, value string) (field string) {
	if yes, _ := spelling.YesNo(value); len(parts.words) == 0 && yes && parts.scope.proto != "" {
		parts.words, parts.scope.proto = []string{"check", parts.scope.proto}, "" // SERVICE_8080_TCP=true
	}
	if len(parts.words) == 0 {
		if l.ownsPort(parts.scope) && len(l.keys.byField["name"]) == 0 {
			return "name"
		}
		return ""
	}
	field = paraphrasedCheck(parts.words, value)
	// Beside a check, HEALTH_URL describes it; without one, HEALTH_NOTES sets nothing.
	isType, hasCheck := isCheckType(field), l.keys.hasCheck(parts.scope)
	if isType && hasCheck && parts.check < 2 || !isType && !hasCheck && parts.words[0] != "check" {
		return ""
	}
	return field
}

// valueOfCheck replaces a value that only names a check's type, as that of CHECK_TYPE=tcp.
func valueOfCheck(field, value string) string {
	_, key, _ := splitCheck(field)
	switch {
	case !strings.EqualFold(value, key):
	case key == "tcp", key == "udp", key == "grpc":
		return "true"
	case strings.HasPrefix(key, "http"):
		return "/health"
	}
	return value
}

// nameParts are the parts of a name after SERVICE, in whatever order and with whatever separators it has them.
type nameParts struct {
	scope scope
	check int // the number of a further check
	words []string
}

// splitName fails if the name has a number that is neither a port nor a check's.
func (l *locator) splitName(rest string) (parts nameParts, ok bool) {
	port := "_"
	if published := l.publishedPorts(); len(published) > 0 {
		port += strconv.Itoa(published[0].Number) + "_"
	}
	rest = mixedNumber.ReplaceAllStringFunc(placeholder.ReplaceAllString(rest, port), asDigits.Replace)
	tokens := wordOrPorts.FindAllString(strings.ToLower(rest), -1)
	for i, token := range tokens {
		lo, hi, isRange := parseRange(token)
		sc := scope{lo: lo, hi: hi}
		_, isHosts := l.innerScope(sc)
		switch {
		case token[0] > '9':
			parts.words = append(parts.words, token)
		case !isRange:
			return parts, false
		case i == 1 && hi > parts.scope.hi && l.ownsPort(parts.scope) && l.ownsPort(sc): // 7000_7002
			parts.scope.hi = hi
		case len(parts.words) == 0 && hi > lastCheckIndex: // of 8081:8080 the last one counts
			parts.scope = sc
		case parts.scope.general() && (isHosts || l.ownsPort(sc)):
			parts.scope = sc
			if i == 1 && tokens[0] == "port" && len(tokens) > 2 && !isProtocol(tokens[len(tokens)-1]) {
				parts.words = nil // SERVICE_PORT_8080_NAME
			}
		case hi <= lastCheckIndex:
			parts.check = hi
		default:
			return parts, false
		}
	}
	return parts, true
}

// protocolLike returns the protocol that has the letters of word, or "". Other slips make words such as GCP and SMTP.
func protocolLike(word string) string {
	for _, proto := range protocols {
		if sameLetters(word, proto) {
			return proto
		}
	}
	return ""
}

func isProtocol(word string) bool { return protocolLike(word) != "" }

// keyName writes a key as the manual does.
func keyName(sc scope, field string) string {
	ports := ""
	if !sc.general() {
		ports = strings.Replace(sc.String(), "/", "_", 1) + "_"
	}
	return KeyPrefix + strings.ToUpper(ports+field)
}

var allKeys = slices.Concat(slices.Sorted(maps.Keys(controlKeys)), slices.Sorted(maps.Keys(checkKeys)))

// matchKey returns the key that has these words, in any order, or else one that differs by a slip of the fingers.
func matchKey(words []string) (field string, exact bool) {
	if len(words) == 0 {
		return "", false
	}
	joined := strings.Join(words, "")
	forms := []string{joined, words[len(words)-1] + strings.Join(words[:len(words)-1], "")}
	if before, after, found := strings.Cut(joined, "check"); found {
		forms = append(forms, "check"+strings.TrimSuffix(before, "health")+after)
	}
	sorted := slices.Sorted(slices.Values(words))
	for _, key := range allKeys {
		parts := strings.Split(key, "_")
		if slices.Contains(forms, strings.Join(parts, "")) || slices.Equal(sorted, slices.Sorted(slices.Values(parts))) {
			return key, true
		}
	}
	if len(words) == 1 && slices.Contains(ordinaryWords, joined) {
		return "", false
	}
	// Swapped letters come first: HTTSP is HTTPS, not HTTP.
	for _, near := range []func(typed, key string) bool{
		func(typed, key string) bool { return isSlip(typed, key, 1) && sameLetters(typed, key) },
		func(typed, key string) bool { return isSlip(typed, key, 1) },
		func(typed, key string) bool { return isSlip(typed, key, 2) },
	} {
		for _, key := range allKeys {
			letters := strings.ReplaceAll(key, "_", "")
			if slices.ContainsFunc(forms, func(form string) bool { return near(form, letters) }) {
				return key, false
			}
		}
	}
	return "", false
}

// ordinaryWords differ from a key by one letter, and make good metadata.
var ordinaryWords = strings.Fields(`came dame fame game lame same tame bags lags rags tabs taps
	fort forts part parts pork post posts pot sort sorts costs host brain drawn grain rain train eight height interval`)

// isSlip reports whether typed is key with at most this many slips. Short keys allow fewer.
func isSlip(typed, key string, slips int) bool {
	longer := len(typed) - len(key)
	switch {
	case len(key) < 4, slips > 1 && len(key) < 12, longer > slips, -longer > slips:
		return false
	case longer == 1 && typed[1:] == key:
		return typed[0] == key[0] // another letter in front makes a new word, as in CNAME
	}
	return spelling.Distance(typed, key) <= slips
}

// checkSynonyms has what other programs call the keys of a check.
var checkSynonyms = map[string]string{
	"url": "http", "uri": "http", "path": "http", "endpoint": "http", "get": "http", "method": "http_method",
	"port": "tcp", "command": "docker", "exec": "docker", "test": "docker",
	"period": "interval", "frequency": "interval", "retries": "failures_before_critical", "status": "initial_status",
	"deregistercriticalserviceafter": "deregister_after", "skipverify": "tls_skip_verify",
}

var (
	checkWord    = regexp.MustCompile(`(health)?checks?|health|probe|(readi|live)ness`)
	statusWord   = regexp.MustCompile(`status|code|accept|expect`)
	typeAndRest  = regexp.MustCompile(`^(https?|tcp|udp|grpc)(.+)$`)
	looksLikeURL = regexp.MustCompile(`^["']?(/|https?://)`)
)

// paraphrasedCheck returns the key of a check that words mean, although it has other ones; "" for none.
func paraphrasedCheck(words []string, value string) string {
	joined := strings.Join(words, "")
	rest := checkWord.ReplaceAllString(joined, "")
	key, exact := matchKey([]string{"check", rest})
	isURL := looksLikeURL.MatchString(value)
	if rest == joined { // TIMEOUT or TCP alone may well be metadata
		if exact && len(words) > 1 && words[0] != "tls" || isURL && (key == "check_http" || key == "check_https") {
			return key
		}
		return ""
	}
	if _, err := (berth.StatusList{value}).Parse(); err == nil && value != "" && statusWord.MatchString(joined) {
		return "check_accept_status"
	}
	if rest == "" || rest == "type" {
		switch yes, isFlag := spelling.YesNo(value); {
		case isURL, strings.Contains(value, "health") && !strings.Contains(value, " ") && joined != "health":
			return "check_http"
		case yes:
			return "check_tcp"
		case isFlag:
			return ""
		case strings.Contains(strings.TrimSpace(value), " ") && strings.Contains(joined, "check"):
			return "check_docker"
		}
		rest = strings.ToLower(value)
		key, _ = matchKey([]string{"check", rest})
	}
	if i := slices.Index(words, "check"); i > 0 && key == "" { // WEB_CHECK_HTTP
		if field := strings.Join(words[i:], "_"); isAnyCheckKey(field) {
			return field
		}
	}
	kind := ""
	if m := typeAndRest.FindStringSubmatch(rest); m != nil && key == "" { // CHECK_HTTP_INTERVAL
		kind, rest = m[1], m[2]
		key, _ = matchKey([]string{"check", rest})
	}
	switch synonym := checkSynonyms[rest]; {
	case synonym == "http" && kind == "https":
		return "check_https"
	case synonym != "":
		return "check_" + synonym
	}
	return key
}

// isKey reports whether field steers the registration, or is explicit metadata.
func isKey(field string) bool {
	_, control := controlKeys[field]
	return control || isAnyCheckKey(field) || strings.HasPrefix(field, "meta_")
}

func sameLetters(a, b string) bool {
	return slices.Equal(slices.Sorted(slices.Values([]byte(a))), slices.Sorted(slices.Values([]byte(b))))
}
