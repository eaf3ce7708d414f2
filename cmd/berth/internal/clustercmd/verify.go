package clustercmd

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/store/member"
)

// exitDiverged is the status of `operator raft verify` when the servers' states differ.
const exitDiverged = 2

var verifySpec = cli.Spec{
	Name: "operator raft verify", Synopsis: "Check that all servers have the same data",
	Help: "Compares a hash of each server's state at one raft index, and changes no data.\n" +
		"The exit status is 0 when all agree, 2 when they differ, and 1 when not all could be compared.",
	New: cli.Showing((*cli.FlagSet).Server, verifyCommand),
}

func verifyCommand(e *cli.Env, _ []string) int {
	v, err := e.Agent.Operator().Verify(e.Ctx)
	if err != nil {
		if client.HasStatus(err, http.StatusNotFound) {
			err = fmt.Errorf("this agent or the leader is too old for that; upgrade first: %s", oldAgents(e))
		}
		return e.Errorf("Error verifying the servers: %v", err)
	}
	e.Result(v)
	rows := [][]string{{"Node", "State", "Hash", "Keys", "Instances", "Result"}}
	var missed []string
	for _, s := range v.Servers {
		role, result := "follower", "same"
		if s.Leader {
			role = "leader"
		}
		if s.Error != "" {
			missed = append(missed, s.Node+": "+s.Error)
			rows = append(rows, []string{s.Node, role, "-", "-", "-", "not compared"})
			continue
		}
		if len(s.Differs) > 0 {
			result = "differs in " + strings.Join(s.Differs, ", ")
		}
		rows = append(rows, []string{
			s.Node, role, fmt.Sprintf("%.16s", s.Hash),
			fmt.Sprint(s.Rows["keys"]), fmt.Sprint(s.Rows["services"]), result,
		})
	}
	e.Table(rows)
	switch {
	case v.Problem != "":
		e.Errorf("Error: at index %d %s", v.Index, v.Problem)
		return exitDiverged
	case len(missed) > 0:
		return e.Errorf("Error: not all servers were compared: %s", strings.Join(missed, "; "))
	}
	e.Printf("All servers of cluster %s have the same state at index %d.",
		cmp.Or(v.ClusterID, "(no ID yet)"), v.Index)
	return 0
}

// oldAgents names the living agents that announce no features.
func oldAgents(e *cli.Env) string {
	members, _ := e.Agent.Agent().Members(e.Ctx, client.MemberQuery{}) // the token may not allow it
	var old []string
	for _, m := range members {
		if m.Status == berth.MemberAlive && m.Tags["features"] == "" {
			old = append(old, fmt.Sprintf("%s (%s)", m.Name, member.Build(m)))
		}
	}
	return cmp.Or(strings.Join(old, ", "), "see `berth members`")
}
