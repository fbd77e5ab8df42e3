import { describe, expect, it } from 'vitest';
import { mayDefine, replaces } from '../../../src/base/changes/rows/definitions.ts';

const orders = { database: 'shop_$$_public', table: 'orders' };

describe('a statement in the binary log', () => {
  it.each([
    'ALTER TABLE `shop_$$_public`.`orders` ADD COLUMN a int',
    'DROP TABLE IF EXISTS `shop_$$_public`.`lines`,`shop_$$_public`.`orders`',
    'CREATE TABLE `shop_$$_public`.`lines` (\n a int,\n FOREIGN KEY (a) REFERENCES `shop_$$_public`.`orders` (id))',
    'CREATE INDEX a ON `shop_$$_public`.`orders` (a)',
    'DROP DATABASE `shop_$$_public`',
  ])('concerns the table: %s', (text) => {
    expect(mayDefine({ text, database: '' }, orders)).toBe(true);
  });

  it.each([
    'ALTER TABLE `shop_$$_other`.`orders` ADD COLUMN a int',
    'ALTER TABLE `shop_$$_public`.`orders_2` ADD COLUMN a int',
    'CREATE TABLE `shop_$$_public`.`lines` (`orders` int)',
    'DROP DATABASE `shop_$$_other`',
    'GRANT SELECT ON `shop_$$_public`.`orders` TO a',
  ])('does not concern it: %s', (text) => {
    expect(mayDefine({ text, database: '' }, orders)).toBe(false);
  });

  it('replaces the table only if it puts this table aside', () => {
    const renames = (from: string, to: string): boolean =>
      replaces(
        {
          text: `ALTER TABLE \`shop_$$_public\`.\`${from}\` COMMENT 'a', RENAME TO \`shop_$$_public\`.\`${to}\``,
          database: '',
        },
        orders,
      );
    expect([
      renames('orders', 'kluster_dropped_12_3'),
      renames('lines', 'kluster_dropped_12_3'),
      renames('orders', 'old'),
    ]).toEqual([true, false, false]);
  });

  it('concerns the table of its default database', () => {
    const text = 'ALTER TABLE orders ADD COLUMN a int';
    expect(mayDefine({ text, database: orders.database }, orders)).toBe(true);
    expect(mayDefine({ text, database: 'other' }, orders)).toBe(false);
  });
});
