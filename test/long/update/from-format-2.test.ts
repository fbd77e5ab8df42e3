import { testUpdateFrom } from '../../support/update/from-earlier-build.ts';

testUpdateFrom({ commit: '35fa3358', extension: '1.2', hostaddr: '127.0.6.43' });
