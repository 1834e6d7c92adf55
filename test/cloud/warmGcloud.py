"""Runs gcloud commands, each in a fork of this process. See warmGcloud.ts.

A line of standard input holds a command's `args` and `input` as JSON. The answer is a line with `code`, `stdout` and `stderr`.
"""
import gc
import importlib
import json
import os
import runpy
import sys
import tempfile
import traceback

GCLOUD = sys.argv[1]


def become_gcloud(args, streams, imports):
    """Runs the command in the forked process, and writes the names of the modules that it needed to `imports`."""
    for number, stream in enumerate(streams):
        os.dup2(stream.fileno(), number)
    sys.argv = [GCLOUD, *args]
    code = 0
    try:
        runpy.run_path(GCLOUD, run_name='__main__')
    except SystemExit as end:
        code = end.code if isinstance(end.code, int) else int(end.code is not None)
    except BaseException:
        traceback.print_exc()
        code = 1
    json.dump({'path': sys.path, 'modules': list(sys.modules)}, imports)
    for stream in (sys.stdout, sys.stderr, imports):
        stream.flush()
    os._exit(code)


def preload(path, modules):
    sys.path = list(dict.fromkeys(path))
    for name in modules:
        # gcloud loads the commands themselves in its own way, and only its libraries with `import`.
        if name.startswith('googlecloudsdk.'):
            importlib.import_module(name)


def text_of(file):
    file.seek(0)
    return file.read()


def run(args, given):
    stdin, stdout, stderr, imports = files = [tempfile.TemporaryFile('w+', encoding='utf8') for _ in range(4)]
    stdin.write(given)
    stdin.seek(0)
    pid = os.fork()
    if pid == 0:
        become_gcloud(args, (stdin, stdout, stderr), imports)
    code = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    outcome = {'code': code, 'stdout': text_of(stdout), 'stderr': text_of(stderr)}
    preload(**json.loads(text_of(imports)))
    for file in files:
        file.close()
    return outcome


# A collection would touch every object, and make the fork copy all its memory.
gc.disable()
# The commands get `sys.stdin` for themselves, with nothing in its buffer.
for line in os.fdopen(os.dup(0), encoding='utf8'):
    request = json.loads(line)
    print(json.dumps(run(request['args'], request['input'])), flush=True)
os._exit(0)
