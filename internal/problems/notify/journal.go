package notify

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"

	"berth/internal/datadir"
)

// The journal has the events that the ledger's file lacks. Each line is a CRC-32 and a Ledger in JSON. Since the later
// event wins, a line may be read twice, in any order.

func checksum(data []byte) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE(data)) }

// appendJournal returns when the news are on the disk.
func appendJournal(journal datadir.File, news Ledger) error {
	data, err := json.Marshal(news)
	if err != nil {
		return err
	}
	line := fmt.Sprintf("%s %s\n", checksum(data), data)
	f, err := os.OpenFile(journal.Path, os.O_WRONLY|os.O_APPEND, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return journal.Save(line)
	}
	if err != nil {
		return err
	}
	_, err = f.WriteString(line)
	return errors.Join(err, f.Sync(), f.Close())
}

// readJournal passes all intact lines to add, also those after a corrupt one.
func readJournal(body []byte, add func(Ledger)) (err error) {
	for line := range bytes.Lines(body) {
		sum, data, _ := bytes.Cut(bytes.TrimSpace(line), []byte(" "))
		var news Ledger
		if string(sum) != checksum(data) || json.Unmarshal(data, &news) != nil {
			err = errors.New("a line is incomplete or corrupt")
			continue
		}
		add(news)
	}
	return err
}
