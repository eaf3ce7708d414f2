package logoutput

import (
	"log/syslog"
	"regexp"
	"strings"
)

// syslogWriter sends each line of the log with the severity that Consul gives its level.
type syslogWriter struct{ to *syslog.Writer }

// levelField matches in text and in JSON. Only the time comes before the level, so the first match
// is never part of a message.
var levelField = regexp.MustCompile(`level(?:=|":")([A-Z]+)`)

func (w syslogWriter) Write(line []byte) (int, error) {
	send := w.to.Notice
	if m := levelField.FindSubmatch(line); m != nil {
		switch string(m[1]) {
		case "TRACE":
			send = w.to.Debug
		case "DEBUG":
			send = w.to.Info
		case "WARN":
			send = w.to.Warning
		case "ERROR":
			send = w.to.Err
		}
	}
	return len(line), send(string(line))
}

var facilities = map[string]syslog.Priority{
	"KERN": syslog.LOG_KERN, "USER": syslog.LOG_USER, "MAIL": syslog.LOG_MAIL,
	"DAEMON": syslog.LOG_DAEMON, "AUTH": syslog.LOG_AUTH, "SYSLOG": syslog.LOG_SYSLOG,
	"LPR": syslog.LOG_LPR, "NEWS": syslog.LOG_NEWS, "UUCP": syslog.LOG_UUCP,
	"CRON": syslog.LOG_CRON, "AUTHPRIV": syslog.LOG_AUTHPRIV, "FTP": syslog.LOG_FTP,
	"LOCAL1": syslog.LOG_LOCAL1, "LOCAL2": syslog.LOG_LOCAL2, "LOCAL3": syslog.LOG_LOCAL3,
	"LOCAL4": syslog.LOG_LOCAL4, "LOCAL5": syslog.LOG_LOCAL5, "LOCAL6": syslog.LOG_LOCAL6,
	"LOCAL7": syslog.LOG_LOCAL7,
}

// facility returns the facility of a name, or LOCAL0.
func facility(name string) syslog.Priority {
	if f, ok := facilities[strings.ToUpper(name)]; ok {
		return f
	}
	return syslog.LOG_LOCAL0
}
