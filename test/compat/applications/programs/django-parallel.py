"""Makes a project with Django's own commands, and runs `manage.py test --parallel 4` on each server."""
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

SETTINGS = """
import os
from urllib.parse import urlsplit
url = urlsplit("//" + os.environ["ADDRESS"])
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "HOST": url.hostname, "PORT": url.port, "NAME": url.path[1:]}}
"""

TESTS = """
from django.contrib.auth.models import Permission, User
from django.db import IntegrityError, connection, transaction
from django.test import TestCase, TransactionTestCase

class Checks:
    def test_runs_in_a_copy(self):
        self.assertRegex(connection.settings_dict["NAME"], "_[1-4]$")

    def test_has_rows_and_sequences(self):
        last = Permission.objects.latest("id")
        self.assertGreater(Permission.objects.create(codename="new", content_type=last.content_type).id, last.id)

    def test_has_keys(self):
        User.objects.create(username="ada").user_permissions.set(Permission.objects.all())
        with self.assertRaises(IntegrityError), transaction.atomic():
            User.objects.create(username="ada")
        self.assertTrue(User.objects.get().has_perm("auth.add_user"))

class First(Checks, TestCase): pass
class Second(Checks, TestCase): pass
class Third(Checks, TransactionTestCase): pass
class Fourth(Checks, TransactionTestCase): pass
"""

with tempfile.TemporaryDirectory() as directory:
    subprocess.run([sys.executable, "-m", "django", "startproject", "shop", directory], check=True)
    with Path(directory, "shop", "settings.py").open("a") as settings:
        settings.write(SETTINGS)
    Path(directory, "shop", "tests.py").write_text(TESTS)
    for address in os.environ["DATABASES"].split():
        command = [sys.executable, "manage.py", "test", "--parallel", "4", "--noinput"]
        ran = subprocess.run(command, cwd=directory, env={**os.environ, "ADDRESS": address}, capture_output=True, text=True)
        if ran.returncode != 0:
            sys.exit(ran.stdout + ran.stderr)
        print("result", re.search(r"Ran \d+ tests", ran.stderr)[0], "in", ran.stderr.count("Cloning test database"), "copies")
