package settings

var ErrDropped = errDropped

var NewSettings = newSettings
