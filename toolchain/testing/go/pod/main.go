// What the pods of the test clusters run: the pause of every pod, and small programs to try the cluster with. It is the
// only file of its image.
package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

const usage = `usage: pod COMMAND
  pause                holds the namespaces of a pod, and reaps what ends in them
  serve ADDRESS FILE   answers GET with the file (or 404) after its host's name, writes to it what is PUT, and works for
                       100 ms of processor time on POST
  get URL              prints the answer of a server, which has to come within 5 s
  put URL TEXT         sends a text to a server`

func main() {
	arguments := os.Args[1:]
	switch {
	case len(arguments) == 0 || arguments[0] == "pause":
		pause()
	case len(arguments) == 3 && arguments[0] == "serve":
		end(serve(arguments[1], arguments[2]))
	case len(arguments) == 2 && arguments[0] == "get":
		end(ask(http.MethodGet, arguments[1], ""))
	case len(arguments) == 3 && arguments[0] == "put":
		end(ask(http.MethodPut, arguments[1], arguments[2]))
	default:
		fmt.Fprintln(os.Stderr, usage)
		os.Exit(64)
	}
}

func end(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "pod:", err)
		os.Exit(1)
	}
}

func pause() {
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGCHLD)
	for received := range signals {
		if received != syscall.SIGCHLD {
			return
		}
		for {
			if pid, err := syscall.Wait4(-1, nil, syscall.WNOHANG, nil); pid <= 0 || err != nil {
				break
			}
		}
	}
}

func serve(address, file string) error {
	host, err := os.Hostname()
	if err != nil {
		return err
	}
	http.HandleFunc("GET /", func(response http.ResponseWriter, _ *http.Request) {
		content, err := os.ReadFile(file)
		if err != nil && !os.IsNotExist(err) {
			http.Error(response, err.Error(), http.StatusInternalServerError)
			return
		}
		fmt.Fprintf(response, "%s\n%s", host, content)
	})
	http.HandleFunc("PUT /", func(response http.ResponseWriter, request *http.Request) {
		content, err := io.ReadAll(request.Body)
		if err == nil {
			err = os.WriteFile(file, content, 0o600)
		}
		if err != nil {
			http.Error(response, err.Error(), http.StatusInternalServerError)
		}
	})
	http.HandleFunc("POST /", func(http.ResponseWriter, *http.Request) {
		for started := time.Now(); time.Since(started) < 100*time.Millisecond; {
		}
	})
	return http.ListenAndServe(address, nil)
}

func ask(method, url, text string) error {
	request, err := http.NewRequest(method, url, strings.NewReader(text))
	if err != nil {
		return err
	}
	client := http.Client{Timeout: 5 * time.Second}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", response.Status, content)
	}
	fmt.Print(string(content))
	return nil
}
