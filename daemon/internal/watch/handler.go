package watch

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"time"

	"berth/daemon/options"
	"berth/internal/text/redact"
)

// RunHandler runs a watch's command, or posts to its URL.
func RunHandler(ctx context.Context, w options.Watch, index uint64, result []byte, environ []string, out io.Writer) error {
	result = asLine(result)
	if len(w.Args) == 0 {
		return postHandler(ctx, w, index, result)
	}
	cmd := exec.CommandContext(ctx, w.Args[0], w.Args[1:]...)
	cmd.Stdin = bytes.NewReader(result)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.Env = append(append([]string{}, environ...), fmt.Sprintf("CONSUL_INDEX=%d", index))
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 5 * time.Second
	if err := cmd.Run(); err != nil {
		if notRun := new(exec.Error); errors.As(err, &notRun) {
			err = notRun.Err // it quotes Args[0], which may be a whole command line
		} else if notRun := new(fs.PathError); errors.As(err, &notRun) {
			err = notRun.Err
		}
		return fmt.Errorf("run %s: %w", redact.Command(w.Args)[0], err)
	}
	return nil
}

// postHandler sends a watch's result to its URL.
func postHandler(ctx context.Context, w options.Watch, index uint64, result []byte) error {
	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, w.HTTP.Method, w.HTTP.URL, bytes.NewReader(result))
	if err != nil {
		return postError(w, err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("X-Consul-Index", fmt.Sprint(index))
	for k, vs := range w.HTTP.Header {
		req.Header[http.CanonicalHeaderKey(k)] = vs
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.DisableKeepAlives = true
	transport.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: w.HTTP.TLSSkipVerify} // only when the user says so
	resp, err := (&http.Client{Transport: transport}).Do(req)
	if err != nil {
		return postError(w, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		return postError(w, fmt.Errorf("status %d", resp.StatusCode))
	}
	return nil
}

// postError names only the handler's host, because the path of a webhook is its secret.
func postError(w options.Watch, err error) error {
	if withURL := new(url.Error); errors.As(err, &withURL) {
		err = withURL.Err
	}
	return fmt.Errorf("post to watch handler %s: %w", redact.URL(w.HTTP.URL), err)
}

// asLine puts JSON on one terminated line, which handlers in shell take with `read`.
func asLine(result []byte) []byte {
	var line bytes.Buffer
	if json.Compact(&line, result) != nil {
		return result
	}
	return append(line.Bytes(), '\n')
}
