import { parsePortRange, portRangeText } from '../../catalog/nodes/machines.ts';
import type { Violation } from '../../../base/core/errors/kluster-error.ts';
import type { Machine, MachineType, PortRange } from '../../../base/core/model.ts';
import { parasViolation } from '../../../base/core/parameters/violation.ts';

/** Default port ranges by machine type. */
export const defaultPortRanges: Readonly<Record<MachineType, PortRange>> = {
  storage: { first: 57_000, last: 58_000 },
  computer: { first: 47_000, last: 48_000 },
};

const lowest = 1024;
const highest = 65_535;

/** The requested port range. The schema has already checked the text, which may contain spaces. */
export function requestedRange(text: string | undefined, type: MachineType): PortRange {
  return text === undefined ? defaultPortRanges[type] : parsePortRange(text.replaceAll(/\s/g, ''));
}

function violation(range: PortRange, rule: string): Violation {
  return parasViolation('port_range', portRangeText(range), rule, 70_005);
}

/**
 * Violations of a port range for a machine of this type. Ranges of both machine types on one host must not
 * overlap.
 */
export function portRangeViolations(
  range: PortRange,
  type: MachineType,
  machines: readonly Machine[],
): readonly Violation[] {
  if (range.first < lowest || range.last > highest || range.first >= range.last) {
    return [
      violation(
        range,
        `must be within ${String(lowest)}-${String(highest)}, with the first port below the last`,
      ),
    ];
  }
  return machines
    .filter((machine) => machine.machineType !== type)
    .filter(({ portRange: other }) => range.first <= other.last && other.first <= range.last)
    .map((other) =>
      violation(
        range,
        `must not overlap ${portRangeText(other.portRange)}, the ports of the same host as ${other.machineType} machine`,
      ),
    );
}
