package state

import (
	"iter"
	"slices"

	"berth/store/radix"

	"github.com/hashicorp/go-memdb"
)

// tables are all rows at one moment. They never change, unless they are those of an open Tx.
type tables struct {
	trees  [tableCount]radix.Tree
	writer *radix.Writer // nil outside a Tx
}

func newTables() *tables {
	db := &tables{}
	for i := range db.trees {
		db.trees[i] = radix.New()
	}
	return db
}

// get returns the row under k, nil when there is none, and adds a watch on that key to ws.
func get[T any](db *tables, ws memdb.WatchSet, in table, k key) *T {
	row, watch := db.trees[in].Get(k)
	if ws != nil {
		ws.Add(watch.Changed())
	}
	return as[T](row)
}

// longest returns the row under the longest key with which k begins, nil when there is none.
func longest[T any](db *tables, in table, k key) *T { return as[T](db.trees[in].Longest(k)) }

func as[T any](row any) *T {
	if row == nil {
		return nil
	}
	return row.(*T)
}

// each yields the rows whose keys begin with k, in key order, and adds a watch on all of them to ws. In a Tx the rows are
// those at the time of the call.
func each[T any](db *tables, ws memdb.WatchSet, in table, k key) iter.Seq[*T] {
	branch := db.below(ws, in, k)
	return func(yield func(*T) bool) {
		branch.Values(func(row any) bool { return yield(row.(*T)) })
	}
}

// first returns the first row whose key begins with k, nil when there is none.
func first[T any](db *tables, in table, k key) *T {
	branch, _ := db.trees[in].Below(k)
	for row := range branch.Values {
		return row.(*T)
	}
	return nil
}

func (db *tables) below(ws memdb.WatchSet, in table, k key) radix.Branch {
	branch, watch := db.trees[in].Below(k)
	if ws != nil {
		ws.Add(watch.Changed())
	}
	if db.writer != nil {
		db.writer.Freeze(branch)
	}
	return branch
}

// lookup returns the row under a primary key, with the changes of t; nil when there is none.
func lookup[T any](t *rows, in table, k key) *T { return get[T](t.db, nil, in, k) }

// insert stores a row under its primary key.
func (t *rows) insert(in table, k key, row any) {
	t.db.reindex(in, k, t.db.writer.Put(&t.db.trees[in], k, row), row)
}

// remove takes out the row under a primary key.
func (t *rows) remove(from table, k key) {
	t.db.reindex(from, k, t.db.writer.Delete(&t.db.trees[from], k), nil)
}

// reindex replaces old by row in the secondary indexes of a table. Each of them may be nil.
func (db *tables) reindex(of table, primary key, old, row any) {
	for _, x := range secondaries[of] {
		keys := x.keysOf(row, primary)
		if was := x.keysOf(old, primary); !slices.EqualFunc(was, keys, slices.Equal) {
			for _, k := range was {
				db.writer.Delete(&db.trees[x.table], k)
			}
		}
		for _, k := range keys {
			db.writer.Put(&db.trees[x.table], k, row)
		}
	}
}
