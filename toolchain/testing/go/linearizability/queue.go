package main

import (
	"errors"
	"fmt"

	"github.com/anishathalye/porcupine"
)

// Kinds of operations on a task queue. Their key is the task type.
const (
	submit    = "submit"
	claim     = "claim"
	heartbeat = "heartbeat"
	complete  = "complete"
	release   = "release"
	getStatus = "status"
	// A node releases a claim that it cannot deliver. This kind is not in the history: byKey adds one for each claim
	// with an unknown outcome.
	abandon = "abandon"
)

// Statuses of a task. A task that has not been submitted has none.
const (
	pending   = "pending"
	running   = "running"
	completed = "completed"
)

const maxTasks = 10

type task struct {
	status string
	// The claim that holds the task or has completed it.
	holder *entry
	// The highest token that a client has received.
	token int64
	// The token of the last claim that a client has released.
	released int64
}

// queue is the state of one task type. A task's index is its priority. Claims never expire.
type queue [maxTasks]task

// head returns the pending task with the highest priority, or -1.
func (q *queue) head() int {
	for priority := maxTasks - 1; priority >= 0; priority-- {
		if q[priority].status == pending {
			return priority
		}
	}
	return -1
}

// The methods below apply an operation, and return whether its response is possible. An operation with an unknown
// outcome is always possible. If it never took effect, the search orders it after all others.

func (q *queue) claim(done *entry) bool {
	head := q.head()
	if head < 0 {
		return done.Outcome == unknown || !done.applied()
	}
	claimed := &q[head]
	claimed.status, claimed.holder = running, done
	if done.Outcome == unknown {
		return true
	}
	if !done.applied() || *done.Result.Task != head || done.Result.Token <= claimed.token {
		return false
	}
	claimed.token = done.Result.Token
	return true
}

func (q *queue) abandon(undelivered *entry) bool {
	for priority := range q {
		if held := &q[priority]; held.holder == undelivered {
			held.status, held.holder = pending, nil
		}
	}
	return true
}

func (t *task) submit() bool {
	isNew := t.status == ""
	t.status = pending
	return isNew
}

// report applies a heartbeat, complete or release.
func (t *task) report(done *entry) bool {
	// No client knows the token of a claim with an unknown outcome.
	isCurrent := t.holder != nil && t.holder.Outcome == succeeded && t.token == done.Token
	accepted := isCurrent && (t.status == running || done.Kind == complete)
	switch {
	case accepted && done.Kind == complete:
		t.status = completed
	case accepted && done.Kind == release:
		t.status, t.holder, t.released = pending, nil, done.Token
	case done.Kind == release && done.Token == t.released:
		// A repeated release has no effect, and may get 200 or 409.
		return true
	}
	return done.Outcome == unknown || done.applied() == accepted
}

func (t *task) hasStatus(done *entry) bool {
	if done.Result.Value == nil {
		return t.status == ""
	}
	return t.status == *done.Result.Value
}

func (q *queue) apply(done *entry) bool {
	switch done.Kind {
	case claim:
		return q.claim(done)
	case abandon:
		return q.abandon(done.undelivered)
	case submit:
		return q[*done.Task].submit()
	case getStatus:
		return q[*done.Task].hasStatus(done)
	default:
		return q[*done.Task].report(done)
	}
}

var queueModel = porcupine.Model{
	Init: func() any { return queue{} },
	Step: func(state, input, _ any) (bool, any) {
		next := state.(queue)
		possible := next.apply(input.(*entry))
		return possible, next
	},
	DescribeOperation: func(input, _ any) string { return describeQueueOperation(input.(*entry)) },
	DescribeState: func(state any) string {
		text := ""
		for priority, each := range state.(queue) {
			if each.status != "" {
				text += fmt.Sprintf("task %d: %s, token %d; ", priority, each.status, each.token)
			}
		}
		return text
	},
}

func describeQueueOperation(done *entry) string {
	text := done.Kind
	if done.Task != nil {
		text += fmt.Sprintf(" task %d", *done.Task)
	}
	if done.Token != 0 {
		text += fmt.Sprintf(" with token %d", done.Token)
	}
	switch {
	case done.Outcome != succeeded:
		return text + ": " + done.Outcome
	case done.Kind == getStatus:
		return text + " found " + quoted(done.Result.Value)
	case !done.applied():
		return text + ": not applied"
	case done.Kind == claim:
		return text + fmt.Sprintf(" got task %d with token %d", *done.Result.Task, done.Result.Token)
	}
	return text
}

func (e *entry) isQueueOperation() bool {
	switch e.Kind {
	case submit, claim, heartbeat, complete, release, getStatus:
		return true
	}
	return false
}

func (e *entry) validateQueueOperation() error {
	if e.Kind == getStatus {
		if e.Outcome == succeeded && e.Result == nil {
			return errors.New("a status with outcome ok needs its result")
		}
	} else if err := e.validateApplied(); err != nil {
		return err
	}
	priority := e.Task
	switch e.Kind {
	case claim:
		if !e.applied() {
			return nil
		}
		priority = e.Result.Task
	case heartbeat, complete, release:
		if e.Token < 1 {
			return fmt.Errorf("a %s needs its token", e.Kind)
		}
	}
	if priority == nil || *priority < 0 || *priority >= maxTasks {
		return fmt.Errorf("a %s needs a task from 0 to %d", e.Kind, maxTasks-1)
	}
	return nil
}
