package state

import (
	"errors"
	"fmt"
	"regexp"

	"berth"
)

// HTTP clients match on these texts.
var (
	errMissingQueryID = errors.New("Missing Query ID")
	errWildcardExists = errors.New("a template that matches all names exists already: give this one a name")
)

// preparedQuery is a stored query with its template's expression compiled.
type preparedQuery struct {
	berth.PreparedQuery
	re        *regexp.Regexp
	tokenHash string // replicas have it in place of Token
}

func queryNameKey(q *preparedQuery) key {
	if q.Name == "" || q.Template.Type != "" {
		return nil
	}
	return joinKey(fold(q.Name))
}

// queryTemplateKey has no zero byte at its end, so that the longest prefix of a name can be found.
// The first byte is there because keys must not be empty.
func queryTemplateKey(q *preparedQuery) key {
	if q.Template.Type == "" {
		return nil
	}
	return templateKey(q.Name)
}

func templateKey(name string) key { return key("\x01" + fold(name)) }

// compileQuery returns a row with an error, too: its template matches nothing.
func compileQuery(q *berth.PreparedQuery) (*preparedQuery, error) {
	row := &preparedQuery{PreparedQuery: *q}
	if q.Template.Regexp != "" {
		re, err := regexp.Compile(q.Template.Regexp)
		if err != nil {
			return row, fmt.Errorf("Bad Regexp: %w", err)
		}
		row.re = re
	}
	return row, nil
}

func (t *rows) query(id string) *preparedQuery {
	return lookup[preparedQuery](t, tableQueries, joinKey(fold(id)))
}

// QueryUpdate replaces the prepared query with q's ID, which has to exist.
func (t *Tx) QueryUpdate(idx uint64, q *berth.PreparedQuery) error {
	if q.ID != "" && t.query(q.ID) == nil {
		return fmt.Errorf("Cannot modify non-existent prepared query: '%s'", q.ID)
	}
	return t.QuerySet(idx, q)
}

// QuerySet adds a prepared query, or replaces the one with its ID; q is not changed.
func (t *Tx) QuerySet(idx uint64, q *berth.PreparedQuery) error {
	t.began(idx)
	if q.ID == "" {
		return errMissingQueryID
	}
	if err := q.Validate(); err != nil {
		return err
	}
	row, _ := compileQuery(q)
	if err := t.queryConflict(row); err != nil {
		return err
	}
	row.CreateIndex, row.ModifyIndex = idx, idx
	if old := t.query(q.ID); old != nil {
		row.CreateIndex = old.CreateIndex
	}
	t.putQuery(idx, row)
	return nil
}

// queryConflict refuses a name by which another query is found.
func (t *rows) queryConflict(q *preparedQuery) error {
	if q.Session != "" && t.session(q.Session) == nil {
		return fmt.Errorf("invalid session %q", q.Session)
	}
	if err := t.queryNameTaken(q); err != nil {
		return err
	}
	if other := t.query(q.Name); q.Name != "" && other != nil {
		return fmt.Errorf("name '%s' aliases an existing query ID", q.Name)
	}
	return nil
}

// queryNameTaken refuses the name of another query. A loader checks only this, because a later query may have got an
// existing name as its ID.
func (t *rows) queryNameTaken(q *preparedQuery) error {
	var other *preparedQuery
	if k := queryNameKey(q); k != nil {
		other = get[preparedQuery](t.db, nil, queriesByName, k)
	} else if k := queryTemplateKey(q); k != nil {
		other = get[preparedQuery](t.db, nil, queriesByTemplate, k)
	}
	if other != nil && fold(other.ID) != fold(q.ID) {
		if q.Name == "" {
			return errWildcardExists
		}
		return fmt.Errorf("name '%s' aliases an existing query name", q.Name)
	}
	return nil
}

func (t *rows) putQuery(idx uint64, row *preparedQuery) {
	if old := t.query(row.ID); old != nil {
		t.queries = append(t.queries, old)
	}
	t.queries = append(t.queries, row)
	t.insert(tableQueries, joinKey(fold(row.ID)), row)
	t.raise(&t.g.Queries, idx)
}

// QueryDelete removes a prepared query, if there is one with that ID.
func (t *Tx) QueryDelete(idx uint64, id string) {
	t.began(idx)
	if q := t.query(id); q != nil {
		t.dropQuery(idx, q)
	}
}

func (t *rows) dropQuery(idx uint64, q *preparedQuery) {
	t.queries = append(t.queries, q)
	t.remove(tableQueries, joinKey(fold(q.ID)))
	t.raise(&t.g.Queries, idx)
}
