// Package calc has the inexact functions of package math, with the same bits on every architecture.
// Those of math differ: some are in assembly on some architectures, and the compiler fuses
// multiplications with additions where the machine can.
//
// Numbers are computed as pairs, to some 100 bits, and rounded at the end. So a result is nearly
// always the number nearest to the true one, which is what the C libraries under Redis return, too.
//
// The rule here: a product is written float64(a * b), which keeps the compiler from fusing it, or
// math.FMA, which gives the same bits everywhere.
package calc
