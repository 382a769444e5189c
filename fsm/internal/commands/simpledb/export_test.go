package simpledb

var ErrUnhandled = errUnhandled
