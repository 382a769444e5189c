"""Runs trivet's commands against a node."""

import subprocess


class Trivet:
    def __init__(self, binary, address):
        self.binary, self.address = binary, address

    def run(self, *args, status=0):
        """Returns the output of a command that succeeds, and also the errors of one that is meant to fail."""
        done = subprocess.run([self.binary, *args, '--addr', self.address], capture_output=True, text=True, check=False)
        assert done.returncode == status, done
        return done.stdout + done.stderr if status else done.stdout
