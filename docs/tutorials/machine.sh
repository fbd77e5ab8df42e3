#!/bin/bash
# Opens a terminal on a small machine inside this one, for the tutorials with several machines. Each small machine has
# its own address, 10.77.0.1 to 10.77.0.4, and its own installation, in /var/lib/kluster-1 to /var/lib/kluster-4.
#
#   docs/tutorials/machine.sh NUMBER [COMMAND…]   creates the machine if necessary, and runs a command or a shell there
#   docs/tutorials/machine.sh remove              removes all of them; their files stay
set -eu
network=kluster-network

# The machines and this one are connected by a switch. It has its own namespace, so that no firewall rule applies.
connect_network() {
  ip netns add "$network"
  ip -n "$network" link add switch type bridge
  ip -n "$network" link set switch up
  ip link add kluster0 type veth peer name host netns "$network"
  ip -n "$network" link set host master switch up
  ip address add 10.77.0.254/24 dev kluster0
  ip link set kluster0 up
}

# Arguments: the name of the machine, and its number.
connect_machine() {
  ip netns add "$1"
  ip -n "$1" link add eth0 type veth peer name "machine$2" netns "$network"
  ip -n "$network" link set "machine$2" master switch up
  ip -n "$1" address add "10.77.0.$2/24" dev eth0
  ip -n "$1" link set lo up
  ip -n "$1" link set eth0 up
}

exists() { ip netns list | grep -q "^$1\b"; }

case ${1-} in
  [1-4]) ;;
  remove)
    # The kernel removes the links of a namespace only later, and the next machine needs this name at once.
    if exists "$network"; then ip -n "$network" link delete host || true; fi
    for name in kluster-1 kluster-2 kluster-3 kluster-4 "$network"; do
      if exists "$name"; then ip netns delete "$name"; fi
    done
    exit
    ;;
  *)
    sed -n '2,/^set/s/^# \?//p' "$0" >&2
    exit 2
    ;;
esac

name=kluster-$1
exists "$network" || connect_network
exists "$name" || connect_machine "$name" "$1"
shift
PATH="$(cd "$(dirname "$0")/../../bin" && pwd):$PATH"
export PATH KLUSTER_HOME="${KLUSTER_HOMES:-/var/lib}/$name" PS1="$name# "
if [ $# = 0 ]; then set -- bash --norc; fi
exec ip netns exec "$name" "$@"
