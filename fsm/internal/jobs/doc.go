// Package jobs keeps the jobs that the QUEUE commands have taken out of their lists for a while, see
// docs/leases.md.
//
// They are in a hidden database, one for each that SELECT reaches. There a list has a hash for each [Table],
// under the table's letter and its own key. All fields of these hashes have deadlines, so package expiry
// finds what is due.
package jobs
