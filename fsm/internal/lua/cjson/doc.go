// Package cjson is the library cjson of scripts: lua-cjson 2.1.0 with Redis's defaults.
package cjson
