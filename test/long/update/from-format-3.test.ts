import { testUpdateFrom } from '../../support/update/from-earlier-build.ts';

testUpdateFrom({ commit: '0e83d450', extension: '1.8', hostaddr: '127.0.6.143' });
