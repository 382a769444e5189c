package str

const MaxLCS = maxLCS
