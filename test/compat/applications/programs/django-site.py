"""Migrates Django's own applications on one server, and describes their tables with inspectdb on the other."""
import hashlib
import io
import os
from urllib.parse import urlsplit

import django
from django.conf import settings
from django.core.management import call_command


def database(address):
    url = urlsplit(f"//{address}")
    return {"ENGINE": "django.db.backends.postgresql", "HOST": url.hostname, "PORT": url.port, "NAME": url.path[1:]}


first, second = map(database, os.environ["DATABASES"].split())
settings.configure(
    DATABASES={"default": first, "second": second},
    INSTALLED_APPS=[f"django.contrib.{name}" for name in ("contenttypes", "auth", "sessions", "sites", "redirects")],
)
django.setup()
call_command("migrate", verbosity=0)
for partitions in (False, True):
    printed = io.StringIO()
    call_command("inspectdb", database="second", include_partitions=partitions, stdout=printed)
    models = printed.getvalue()
    digest = hashlib.sha256(models.encode()).hexdigest()[:12]
    print(f"result inspectdb, include_partitions={partitions}: {models.count('(models.Model)')} models, digest {digest}")
