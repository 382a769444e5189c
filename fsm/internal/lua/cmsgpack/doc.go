// Package cmsgpack is the library cmsgpack of scripts: MessagePack as lua-cmsgpack 0.4.0
// writes and reads it.
package cmsgpack
