package main

import (
	"net/url"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestLive_CommandsRemoveStoredNamesThatAreUnprintable(t *testing.T) {
	t.Parallel()
	a := startLive(t)
	for _, name := range []string{"a\u00a0b", "a\tb", "\u200b", "\u00a0"} {
		a.want("services", "register", "-name", name)
		a.awaitInstances(url.PathEscape(name), "n1/"+name+"=passing")
		a.want("maint", "-enable", "-service", name)
		a.want("services", "deregister", "-id", name)
		a.run("services", "deregister", "-id", name).mustSay(t, 1, "cannot be printed")

		a.putJSON("/v1/agent/check/register", jsonObject{"Name": name, "TTL": "1h"})
		a.putJSON("/v1/agent/check/deregister/"+url.PathEscape(name), nil)

		for _, key := range []string{name, name + "/below"} {
			a.putJSON("/v1/txn", []jsonObject{{"KV": jsonObject{"Verb": "set", "Key": key, "Value": []byte("v")}}})
		}
		testutil.Equal(t, a.want("kv", "get", name), "v\n")
		a.want("kv", "delete", name)
		a.want("kv", "delete", "-recurse", name+"/")
		a.run("kv", "delete", "-recurse", name).mustSay(t, 1, "cannot be printed")
		a.run("kv", "put", name, "v").mustSay(t, 1, "cannot be printed")
		a.run("event", "-name", "e"+name).mustSay(t, 1, "cannot be printed")
	}
}
