# SPDX-License-Identifier: GPL-3.0-or-later
"""The cache of lint results. Each result is stored under a hash of the contents of all files that
it depends on."""
import collections
import contextlib
import functools
import hashlib
import os
import re
import tempfile

MAX_ENTRIES = 20000  # enough for about seven full runs with entirely different files
DIRECTIVE = re.compile(r'^[ \t]*#.*(?:\\\n.*)*', re.M)
FILE_NAME = re.compile(r'["<]([\w./+-]+\.\w+)[">]')

Snapshot = collections.namedtuple('Snapshot', 'text digest status')


def status_of(path):
    try:
        status = os.stat(path)
    except OSError:
        return None
    return status.st_ino, status.st_size, status.st_ctime_ns


@functools.lru_cache(None)
def snapshot(path):
    """Returns a snapshot of the file, taken when this lint run first read it. The snapshot of a
    missing file has no digest."""
    status = status_of(path)
    try:
        with open(path, 'rb') as file:
            data = file.read()
    except (FileNotFoundError, NotADirectoryError, IsADirectoryError):
        return Snapshot('', '', status)
    return Snapshot(data.decode(errors='surrogateescape'), hashlib.sha256(data).hexdigest(), status)


def is_unmodified(paths):
    return all(status_of(path) == snapshot(path).status for path in paths)


def closure(path, successors):
    seen, pending = {path}, [path]
    while pending:
        new = successors(pending.pop()) - seen
        seen |= new
        pending += new
    return seen


@functools.lru_cache(None)
def included_files(path, directories):
    """Returns every file that a preprocessor directive of `path` may name.

    Conditional compilation and the include search order are ignored, so the result may list too
    many files. It includes missing paths in the repository, because deleting a header affects the
    files that include it.
    """
    names = FILE_NAME.findall('\n'.join(DIRECTIVE.findall(snapshot(path).text)))
    paths = {
        os.path.normpath(os.path.join(directory, name))
        for name in names
        for directory in (os.path.dirname(path), *directories)
    }
    return {
        candidate
        for candidate in paths
        if snapshot(candidate).digest or not os.path.isabs(candidate)
    }


def key_of(settings, paths):
    """Returns a cache key for `settings` and the files. Paths in the repository are hashed as
    relative paths, so different checkouts get the same key."""
    files = [f'{path} {snapshot(path).digest}' for path in sorted(paths) if snapshot(path).digest]
    return hashlib.sha256('\n'.join([repr(settings), *files]).encode()).hexdigest()


class Cache:
    """Stores each result in a separate file. If the cache directory is not usable, every lookup is
    a miss."""

    def __init__(self):
        home = os.environ.get('XDG_CACHE_HOME') or os.path.expanduser('~/.cache')
        self.directory = os.path.join(home, 'holdfast', 'lint')
        self.write_error = None

    def get(self, key):
        path = os.path.join(self.directory, key)
        try:
            with open(path, encoding='utf-8') as file:
                value = file.read()
        except OSError:
            return None
        with contextlib.suppress(OSError):
            # Mark the entry as recently used, so that prune() keeps it.
            os.utime(path)
        return value

    def put(self, key, value):
        try:
            os.makedirs(self.directory, exist_ok=True)
            descriptor, temporary = tempfile.mkstemp(dir=self.directory)
            with open(descriptor, 'w', encoding='utf-8') as file:
                file.write(value)
            os.replace(temporary, os.path.join(self.directory, key))
        except OSError as error:
            self.write_error = error

    def discard(self, key):
        with contextlib.suppress(OSError):
            os.unlink(os.path.join(self.directory, key))

    def prune(self, limit=MAX_ENTRIES):
        """Deletes the least recently used entries."""
        with contextlib.suppress(OSError):  # another run may be pruning as well
            entries = list(os.scandir(self.directory))
            if len(entries) > limit:
                for entry in sorted(entries, key=lambda entry: entry.stat().st_mtime_ns)[:-limit]:
                    self.discard(entry.name)
