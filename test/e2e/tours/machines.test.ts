import { tours } from '../../support/tours/all-tours.ts';
import { testTour, Tour } from '../../support/tours/tour.ts';

const network = '127.0.170';
const machines = (count: number): string[] =>
  Array.from({ length: count }, (_, index) => `${network}.${String(11 + index)}`);
const shape = {
  ha_mode: 'rbr',
  nodes: '3',
  comps: '2',
  storage_iplists: machines(3),
  computer_iplists: machines(2),
};

testTour(() => Tour.start({ network, machines: 4 }), shape, tours.machines);
