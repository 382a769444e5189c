package link

var ReadCommand = readCommand
