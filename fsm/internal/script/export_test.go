package script

var ErrLibrariesFull = errLibrariesFull
