package slotcasttest

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"time"
)

const (
	// The program keeps the time limits. This much later it counts as hung.
	grace = 30 * time.Second
	// An error shows this much of the program's last output.
	outputBytesMax = 4000
	answerBytesMax = 1 << 20
)

var errStopped = errors.New("the cluster is stopped")

type startRequest struct {
	Nodes     int               `json:"nodes,omitempty"`
	Slots     *bool             `json:"slots,omitempty"`
	Password  string            `json:"password,omitempty"`
	Env       map[string]string `json:"env,omitempty"`
	TimeoutMs float64           `json:"timeoutMs"`
}

type killRequest struct {
	Command string `json:"command"`
	Key     []byte `json:"keyBase64"`
}

// answer has the fields of all answers. encoding/json matches their names in any case.
type answer struct {
	OK       bool
	Error    string
	DataDir  string
	RedisURL string
	Seeds    []string
	Nodes    []Node
	Node     Node
}

// program is a running `slotcast dev --temporary --json`, which answers each line of JSON with one. It stops the
// cluster when its input ends, which the system sees to however this process ends.
type program struct {
	path     string
	timeout  time.Duration
	stopping context.Context
	cancel   context.CancelFunc
	wait     func() error // may be called more than once
	output   tail

	mu       sync.Mutex // lets one request be under way
	requests io.Writer
	answers  *bufio.Scanner
}

func startProgram(option string, timeout time.Duration) (*program, error) {
	path, err := findProgram(option)
	if err != nil {
		return nil, err
	}
	p := &program{path: path, timeout: max(timeout, timeout+grace, grace)}
	p.stopping, p.cancel = context.WithCancel(context.Background())
	cmd := exec.CommandContext(p.stopping, path, "dev", "--temporary", "--json")
	cmd.Stderr, cmd.SysProcAttr, cmd.WaitDelay = &p.output, ownSession(), grace
	stdin, stdinErr := cmd.StdinPipe()
	stdout, stdoutErr := cmd.StdoutPipe()
	cmd.Cancel = func() error {
		stdin.Close()
		return os.ErrProcessDone // This error keeps Wait from reporting the cancellation.
	}
	if err = errors.Join(stdinErr, stdoutErr); err == nil {
		err = cmd.Start()
	}
	if err != nil {
		p.cancel()
		return nil, fmt.Errorf("cannot run %s: %w", path, err)
	}
	p.requests, p.answers, p.wait = stdin, bufio.NewScanner(stdout), sync.OnceValue(cmd.Wait)
	p.answers.Buffer(nil, answerBytesMax)
	return p, nil
}

// ask stops a program that does not answer, since a late answer would be taken for that of the next request.
func (p *program) ask(request any) (a answer, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isStopped() {
		return a, errStopped
	}
	watchdog := time.AfterFunc(p.timeout, func() { _ = p.stop() })
	// A write fails only if the program has ended, which the read finds too.
	_ = json.NewEncoder(p.requests).Encode(request)
	isAnswered := p.read(&a)
	isLate := !watchdog.Stop()
	switch {
	case isAnswered && a.OK:
		return a, nil
	case isAnswered:
		return a, errors.New(a.Error)
	case isLate:
		return a, fmt.Errorf("%s has not answered in %v:\n%s", p.path, p.timeout, &p.output)
	case p.isStopped():
		return a, errStopped
	}
	_ = p.stop() // The output is complete only after the exit.
	return a, fmt.Errorf("%s has ended without an answer (release 0.4 is too old):\n%s", p.path, &p.output)
}

// read keeps lines that are no answer as output, since a script that wraps the program may print some.
func (p *program) read(a *answer) bool {
	for p.answers.Scan() {
		line := p.answers.Bytes()
		if json.Unmarshal(line, a) == nil && (a.OK || a.Error != "") {
			return true
		}
		fmt.Fprintf(&p.output, "%s\n", line)
	}
	return false
}

func (p *program) isStopped() bool { return p.stopping.Err() != nil }

func (p *program) stop() error {
	p.cancel()
	if err := p.wait(); err != nil {
		return fmt.Errorf("%s: %w:\n%s", p.path, err, &p.output)
	}
	return nil
}

// tail keeps the end of what is written to it.
type tail struct {
	mu   sync.Mutex
	text []byte
}

func (t *tail) Write(text []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, text...)
	t.text = t.text[max(len(t.text)-outputBytesMax, 0):]
	return len(text), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(bytes.TrimSpace(t.text))
}
