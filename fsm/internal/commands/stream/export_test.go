package stream

var ErrStreamID = errStreamID

const MaxSkipped = maxSkipped
