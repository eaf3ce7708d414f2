package image

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestContainerID(t *testing.T) {
	id := strings.Repeat("0a", 32)
	for mount, want := range map[string]string{
		"/var/lib/docker/containers/" + id + "/hosts /etc/hosts":              id,
		"/containers/overlay-containers/" + id + "/userdata/hosts /etc/hosts": id,
		"/var/lib/docker/containers/" + id + "/hosts /mnt/hosts":              "",
		"/etc/hosts /etc/hosts": "",
	} {
		table := "1 0 0:1 / / rw - overlay overlay rw\n2 1 8:1 " + mount + " rw - ext4 /dev/sda1 rw\n"
		testutil.Equal(t, containerID(table), want)
	}
}
