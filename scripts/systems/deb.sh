# How users treat the Debian packages. Read by first-day.sh and later.sh.
install_kluster() {
  apt-get update
  apt-get install --yes "$@"
  grep --quiet 'pkg:generic/node@' /usr/lib/kluster/dist/sbom.cdx.json
}

# The packages bring everything that has to be compiled, and Node.js.
expect_after_up() { if command -v gcc || command -v node; then exit 1; fi; }

update_kluster() { dpkg --install "$1"; }

extension() { dpkg-query --show --showformat='${Package}' 'postgresql-*-kluster'; }

# Compute nodes keep their extension, because they could not start again without it.
remove_while_running() {
  if dpkg --remove "$(extension)"; then exit 1; fi
  dpkg --remove kluster
}

remove_kluster() { dpkg --purge kluster "$(extension)"; }
