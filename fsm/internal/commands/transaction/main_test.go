package transaction_test

import (
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

func TestMain(m *testing.M) { fsmtest.Main(m) }
