import type { Feature } from '../../control/cli/feature.ts';
import { rotateCertificates } from './missions/rotate-certificates.ts';
import { rotatePasswords } from './missions/rotate-passwords/mission.ts';
import { rotateSecrets } from './missions/rotate-secrets/mission.ts';

export const rotationFeature: Feature = {
  heading: 'Security',
  missions: [rotatePasswords, rotateCertificates, rotateSecrets],
};
