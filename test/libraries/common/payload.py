"""Random data of about SIZE bytes that carries its own checksum."""

import base64
import os
import zlib

import ledger


def new():
    text = base64.b64encode(os.urandom(int(os.environ['SIZE']) * 3 // 4))
    return f'{zlib.crc32(text)} {text.decode()}'


def check(job, data):
    checksum, text = data.split()
    ledger.expect(job, zlib.crc32(text.encode()), int(checksum))
