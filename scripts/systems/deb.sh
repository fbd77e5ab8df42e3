# How users treat the Debian packages. Read by first-day.sh and later.sh.
install_kluster() {
  apt-get update
  apt-get install --yes "$@"
  grep --quiet 'pkg:generic/node@' /usr/lib/kluster/dist/sbom.cdx.json
}

# The packages bring everything that has to be compiled, and Node.js.
expect_after_up() {
  if command -v gcc || command -v node; then exit 1; fi
  expect_older_server_refused
}

# An earlier minor version may not be able to load the extension.
expect_older_server_refused() {
  server=$(dpkg-query --show --showformat='${Enhances}' "$(extension)")
  mkdir --parents older/DEBIAN
  printf 'Package: %s\nVersion: %s.0-1\nArchitecture: all\n' "$server" "${server#postgresql-}" >older/DEBIAN/control
  dpkg-deb --build older older.deb
  apt-get --simulate install ./older.deb "$(extension)" | grep "$(extension) : Breaks: $server"
}

update_kluster() { dpkg --install "$1"; }

extension() { dpkg-query --show --showformat='${Package}' 'postgresql-*-kluster'; }

# Compute nodes keep their extension, because they could not start again without it.
remove_while_running() {
  if dpkg --remove "$(extension)"; then exit 1; fi
  dpkg --remove kluster
}

remove_kluster() { dpkg --purge kluster "$(extension)"; }
