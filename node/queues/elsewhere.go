package queues

import "context"

// CheckDatabase is for a queue that was not found in a database that nobody has named. It returns an error that wraps
// ErrNotFound if the user can see a queue with that key or name in another one.
func (f *Finder) CheckDatabase(ctx context.Context, do Do, missingIn int, key string) error {
	c := &client{ctx: ctx, Conn: Conn{Do: do}}
	defer c.leave()
	for db := range maxDatabases {
		if db == missingIn {
			continue
		}
		found, err := f.ask(c, about(db, key))
		if failed(err) {
			return err
		}
		if len(matching(found.queues(), db, "", key)) > 0 {
			return errorf(ErrNotFound, "database %d has no queue %s, but database %d has: add db=%[3]d, or db=%[1]d to count an empty queue", missingIn, printable(key), db)
		}
	}
	return nil
}
