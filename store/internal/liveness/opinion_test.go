package liveness

import (
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestOpinion_OfTheLeaderFailsOnlyAHostThatIsOverdueHere(t *testing.T) {
	simulate(t, func(w *world, a *peer) {
		w.add("b")
		w.start()
		a.powerOff()
		w.monitor.Doubt("a")
		w.after(2*grace, "silent[a] suspect[a]")
		w.leaderMisses = []string{"a", "b"}
		w.after(interval, "failed[a] silent[a]")
		a.powerOn()
		w.after(2*interval, "")
	})
}

func TestOpinion_TheLeaderWaitsForAHostThatHasOnlyPaused(t *testing.T) {
	simulate(t, func(w *world, a *peer) {
		b := w.add("b")
		w.leads = true
		w.start()
		a.powerOff()
		w.monitor.Doubt("a")
		w.pass(2 * grace)
		b.powerOff()
		w.monitor.Doubt("b")
		w.after(2*interval, "silent[a] suspect[a b]")
		testutil.Equal(t, w.monitor.Agree([]string{"a", "b"}), []string{"a"})
		w.after(0, "failed[a] silent[a] suspect[b]")
	})
}

func TestOpinion_TheLeaderSparesAHostThatAnswersAHail(t *testing.T) {
	simulate(t, func(w *world, a *peer) {
		w.leads = true
		w.start()
		a.drops = true
		w.monitor.Doubt("a")
		w.after(20*time.Second, "silent[a] suspect[a]")
		testutil.Equal(t, w.monitor.Agree([]string{"a"}), []string(nil))
	})
}

func TestOpinion_TheLeaderHailsAgainForALaterQuestion(t *testing.T) {
	for _, diesLater := range []bool{true, false} {
		simulate(t, func(w *world, a *peer) {
			w.add("b")
			w.leads = true
			w.start()
			a.drops, a.ignoresPings = true, !diesLater
			w.monitor.Doubt("a")
			w.pass(time.Hour)
			testutil.Equal(t, w.hails <= maxHails, true)
			a.ignoresPings = diesLater
			testutil.Equal(t, w.monitor.Agree([]string{"a"}), []string(nil))
			w.pass(grace + interval)
			testutil.Equal(t, len(w.monitor.Agree([]string{"a"})) > 0, diesLater)
		})
	}
}
