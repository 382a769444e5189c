package rdb

// idmp reads two settings, the messages of each producer, and two counts.
func (d *decoder) idmp() (m IDMP) {
	m.Duration, m.MaxSize = d.length(), d.length()
	d.each(func() {
		producer := d.string()
		d.each(func() { m.Messages = append(m.Messages, Message{producer, d.string(), d.streamID()}) })
	})
	m.Added, m.Duplicates = d.length(), d.length()
	if m.Duration == 0 || m.MaxSize == 0 {
		d.flawed(bad("stream that remembers %d messages for %d seconds", m.MaxSize, m.Duration))
	}
	return m
}

// The settings of a stream in Redis, unless they are changed.
const (
	defaultDuration = 100
	defaultMaxSize  = 100
)

// Used reports whether m holds more than a new stream of Redis does by default.
func (m *IDMP) Used() bool {
	configured := m.Duration != 0 && (m.Duration != defaultDuration || m.MaxSize != defaultMaxSize)
	return configured || len(m.Messages) > 0 || m.Added > 0 || m.Duplicates > 0
}

func (e *encoder) idmp(m IDMP) {
	if m.Duration == 0 {
		m.Duration, m.MaxSize = defaultDuration, defaultMaxSize
	}
	e.length(m.Duration)
	e.length(m.MaxSize)
	var producers [][]Message
	for from, i := 0, 1; i <= len(m.Messages); i++ {
		if i == len(m.Messages) || m.Messages[i].Producer != m.Messages[from].Producer {
			producers, from = append(producers, m.Messages[from:i]), i
		}
	}
	e.length(uint64(len(producers)))
	for _, messages := range producers {
		e.text(messages[0].Producer)
		e.length(uint64(len(messages)))
		for _, message := range messages {
			e.text(message.ID)
			e.streamID(message.Entry)
		}
	}
	e.length(m.Added)
	e.length(m.Duplicates)
}
