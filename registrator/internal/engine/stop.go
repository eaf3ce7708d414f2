package engine

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// signals are the signals of Linux by name.
var signals = map[string]int{
	"HUP": 1, "INT": 2, "QUIT": 3, "ILL": 4, "TRAP": 5, "ABRT": 6, "IOT": 6, "BUS": 7, "FPE": 8, "KILL": SignalKill, "USR1": 10,
	"SEGV": 11, "USR2": 12, "PIPE": 13, "ALRM": 14, "TERM": 15, "STKFLT": 16, "CHLD": 17, "CLD": 17, "CONT": 18,
	"STOP": 19, "TSTP": 20, "TTIN": 21, "TTOU": 22, "URG": 23, "XCPU": 24, "XFSZ": 25, "VTALRM": 26, "PROF": 27,
	"WINCH": 28, "IO": 29, "POLL": 29, "PWR": 30, "SYS": 31, "RTMIN": 34, "RTMAX": 64,
}

// SignalKill is the number of SIGKILL.
const SignalKill = 9

// signalNumber reads "15", "TERM", "SIGTERM", "SIGRTMIN+3"; 0: not a signal.
func signalNumber(s string) int {
	s = strings.ToUpper(strings.TrimSpace(s))
	if n, err := strconv.Atoi(s); err == nil {
		return n
	}
	s = strings.TrimPrefix(s, "SIG")
	if n, ok := signals[s]; ok {
		return n
	}
	for _, base := range []string{"RTMIN", "RTMAX"} {
		if rest, ok := strings.CutPrefix(s, base); ok {
			if n, err := strconv.Atoi(rest); err == nil {
				return signals[base] + n
			}
		}
	}
	return 0
}

// Docker's kill event has only the signal: `docker stop -t 300` looks like a `docker kill -s TERM`
// that the program ignores. So instances stay out for longer than most stops take, and come back
// if the container outlives that.
const (
	stopHold      = 5 * time.Minute // after the container's stop signal or SIGKILL
	otherStopHold = time.Minute     // after another signal that usually ends a program
	endlessStop   = 100 * 365 * 24 * time.Hour
	stopSlack     = 5 * time.Second
)

// HoldAfter is how long signal sig keeps the instances of c critical; 0: it does not ask to stop.
func (c *Container) HoldAfter(sig int) time.Duration {
	switch {
	case sig == cmp.Or(signalNumber(c.stopSignal), signals["TERM"]), sig == SignalKill:
		if c.stopTimeout < 0 {
			return endlessStop
		}
		return max(stopHold, c.stopTime())
	case sig == signals["TERM"], sig == signals["INT"], sig == signals["QUIT"] && !c.java:
		return max(otherStopHold, c.stopTime())
	}
	return 0
}

func (c *Container) stopTime() time.Duration {
	return min(time.Duration(c.stopTimeout), endlessStop/time.Second)*time.Second + stopSlack
}

// runsJava guesses whether a container runs a JVM, for which SIGQUIT asks for a thread dump.
func runsJava(program string, env []string) bool {
	return path.Base(program) == "java" || slices.ContainsFunc(env, func(v string) bool {
		return strings.HasPrefix(v, "JAVA_HOME=") || strings.HasPrefix(v, "JAVA_VERSION=")
	})
}
