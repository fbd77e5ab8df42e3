import { tours } from '../../support/tours/all-tours.ts';
import { testTour, Tour } from '../../support/tours/tour.ts';

testTour(() => Tour.start({ network: '127.0.104', machines: 1 }), {}, tours.copies);
