package fsm_test

import (
	"math"
	"reflect"
	"strings"
	"time"

	"berth"
	"berth/store/command"
)

const year = int64(365 * 24 * time.Hour)

var (
	oddNumbers = []int64{0, 1, -1, 65536, year, -year, 200 * year, math.MaxInt64, math.MinInt64}
	oddFloats  = []float64{-1, math.MaxFloat64, math.Inf(1), math.NaN()}
	oddTexts   = []string{
		"", " ", "\x00", "a\x00b", "\xff", "\xfe", "ſ1", "İ", "(", "*", "-1s", "9999h", "[::]", "anonymous",
		strings.Repeat("é", 150), strings.Repeat("f", 64), queryIDs[0], queryIDs[1], berth.CheckMaintenance,
		berth.ACLAnonymousID, berth.ACLManagementID, "abcdef00-0000-4000-8000-000000000000",
	}
)

// odd returns a command of any type, under a clock that jumps, and with values that the API may refuse.
func (g *gen) odd() command.Command {
	if g.r.IntN(10) == 0 {
		g.now = pick(g, oddNumbers)
	}
	c := g.next()
	if g.r.IntN(20) == 0 {
		c = pick(g, []command.Command{
			&command.ClusterID{ID: "id"}, &command.Verify{},
			&command.Pin{Datacenter: "dc2", Cluster: "id"}, &command.Roster{Version: 1, JSON: []byte("{}")},
		})
	}
	if c.Type() != command.TypeBatch { // a member that cannot be decoded stops the server on purpose
		g.distort(reflect.ValueOf(c).Elem(), pick(g, []int{4, 12, 50}))
	}
	return c
}

// distort replaces one in n of the values below v. It uses reflection, so that it also covers fields that are added later.
func (g *gen) distort(v reflect.Value, n int) {
	if v.CanSet() && g.r.IntN(n) == 0 {
		g.replace(v)
	}
	switch v.Kind() {
	case reflect.Pointer:
		g.distort(v.Elem(), n)
	case reflect.Struct:
		for i := range v.NumField() {
			g.distort(v.Field(i), n)
		}
	case reflect.Slice:
		for i := range v.Len() {
			g.distort(v.Index(i), n)
		}
	}
}

func (g *gen) replace(v reflect.Value) {
	switch kind := v.Kind(); {
	case v.CanInt():
		v.SetInt(pick(g, oddNumbers))
	case v.CanUint():
		v.SetUint(uint64(pick(g, oddNumbers)))
	case v.CanFloat():
		v.SetFloat(pick(g, oddFloats))
	case kind == reflect.Bool:
		v.SetBool(!v.Bool())
	case kind == reflect.String:
		v.SetString(pick(g, []string{pick(g, oddTexts), strings.ToUpper(pick(g, oddTexts)), strings.ToUpper(v.String())}))
	case kind == reflect.Pointer:
		v.Set(pick(g, []reflect.Value{reflect.Zero(v.Type()), reflect.New(v.Type().Elem())}))
	case kind == reflect.Slice:
		size := g.r.IntN(2)
		v.Set(reflect.MakeSlice(v.Type(), size, size))
	case kind == reflect.Map:
		if v.Set(reflect.MakeMap(v.Type())); g.maybe() {
			key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
			g.distort(key, 1)
			g.distort(value, 1)
			v.SetMapIndex(key, value)
		}
	}
}
