import { derivedPassword } from '../trust/seal.ts';

/** The account with which each side reads the logs and the data of the other side's shards. */
export const pairUser = 'kluster_standby';

export interface PairLogin {
  readonly user: string;
  readonly password: string;
}

/** @param secret of the pair */
export const pairLogin = (secret: string): PairLogin => ({
  user: pairUser,
  password: derivedPassword(secret, pairUser),
});
