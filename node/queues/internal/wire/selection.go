package wire

import "context"

// A Selection belongs to one connection, and puts off its return to database 0 until a command needs that. A user who
// is confined to other databases cannot return: its later commands for database 0 then fail, instead of running in
// the database that was used last. The zero value is for a new connection.
type Selection struct {
	due bool // SELECT 0 was answered, but not sent
}

// Guard returns a connection that keeps to the selection. It is not for transactions.
func (s *Selection) Guard(conn Conn) Conn {
	guarded := Conn{Do: func(ctx context.Context, args ...any) (any, error) { return s.do(ctx, conn.Do, args) }}
	if conn.Pipeline != nil {
		guarded.Pipeline = func(ctx context.Context, commands [][]any) ([]any, error) {
			if err := s.settle(ctx, conn.Do); err != nil {
				return nil, err
			}
			return conn.Pipeline(ctx, commands)
		}
	}
	return guarded
}

func (s *Selection) do(ctx context.Context, do Do, args []any) (any, error) {
	selects := args[0] == "SELECT"
	switch {
	case selects && Text(args[1]) == "0":
		s.due = true
		return "OK", nil
	case selects:
		v, err := do(ctx, args...)
		s.due = s.due && err != nil
		return v, err
	case args[0] == "INFO", args[0] == "CLIENT", args[0] == "QUEUE" && args[1] == "LIST": // the same in any database
		return do(ctx, args...)
	}
	if err := s.settle(ctx, do); err != nil {
		return nil, err
	}
	return do(ctx, args...)
}

// settle sends the SELECT that is due, if any.
func (s *Selection) settle(ctx context.Context, do Do) error {
	if !s.due {
		return nil
	}
	_, err := do(ctx, "SELECT", 0)
	s.due = err != nil
	return err
}
