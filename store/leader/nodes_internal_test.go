package leader

import (
	"context"
	"errors"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/state"
)

// Other writes may come between the leader's look at the catalog and its own write.
func TestNodeFailed_LeavesARemovedNodeRemoved(t *testing.T) {
	register := berth.CatalogOp{Register: &berth.Registration{
		Node: "n", Address: "10.0.0.1", Check: healthCheck("n", berth.StatusPassing, outputAlive),
	}}
	remove := berth.CatalogOp{Deregister: &berth.Deregistration{Node: "n"}}
	for name, c := range map[string]struct {
		between []berth.CatalogOp
		want    string
	}{
		"untouched":        {nil, berth.StatusCritical},
		"removed":          {[]berth.CatalogOp{remove}, "gone"},
		"registered again": {[]berth.CatalogOp{remove, register}, berth.StatusCritical},
	} {
		t.Run(name, func(t *testing.T) {
			s := state.New(nil)
			apply := func(ops ...berth.CatalogOp) {
				index, tx := s.Index()+1, s.Begin()
				testutil.NoError(t, errors.Join(tx.Catalog(index, 0, ops)...))
				tx.Commit(index)
			}
			apply(register)
			d := newMembers(&Config{
				Log:   testutil.Logger(t),
				State: func() *state.Store { return s },
				Propose: func(_ context.Context, own command.Command) (command.Result, error) {
					apply(c.between...)
					c.between = nil
					apply(own.(*command.Catalog).Ops...)
					return command.Result{}, nil
				},
			})
			testutil.NoError(t, d.nodeFailed(t.Context(), "n"))
			got := "gone"
			if n := s.Read().NodeNamed("n"); n != nil {
				got = n.Checks[0].Status
			}
			testutil.Equal(t, got, c.want)
		})
	}
}
