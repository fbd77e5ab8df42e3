import type { Client } from 'pg';
import { deliveredAtFirst } from './load.ts';
import type { TpccSize } from './schema.ts';

/** Queries for the rows that violate a condition, by its name. */
type Conditions = Readonly<Record<string, string>>;

/** The sum of an expression for each key. */
const sums = (key: string, expression: string, from: string): string =>
  `SELECT ${key}, ${expression} FROM ${from} GROUP BY ${key}`;

/** The keys whose amounts do not add up to 0. Unlike a join, this also finds a key that one side lacks. */
function unbalanced(key: string, terms: readonly string[], only = 'true'): string {
  return `SELECT ${key}, sum(amount) AS difference FROM (${terms.join(' UNION ALL ')}) terms (${key}, amount)
    GROUP BY ${key} HAVING sum(amount) <> 0 AND ${only}`;
}

const [district, order, line, newOrder] = [
  'd_w_id, d_id',
  'o_w_id, o_d_id',
  'ol_w_id, ol_d_id',
  'no_w_id, no_d_id',
];
const customer = 'c_w_id, c_d_id, c_id';
const yearOfWarehouse = sums('w_id', 'sum(w_ytd)', 'warehouse');
const lastOrder = sums(district, 'max(d_next_o_id) - 1', 'district');
const delivered = sums(
  `${order}, o_c_id`,
  '-sum(ol_amount)',
  `orders JOIN order_line ON ol_w_id = o_w_id AND ol_d_id = o_d_id AND ol_o_id = o_id WHERE ol_delivery_d IS NOT NULL`,
);

/** Clause 3.3.2 of the specification, by its numbers. */
export const consistencyConditions = (size: TpccSize): Conditions => ({
  '1': unbalanced('w', [yearOfWarehouse, sums('d_w_id', '-sum(d_ytd)', 'district')]),
  '2, orders': unbalanced('w, d', [lastOrder, sums(order, '-max(o_id)', 'orders')]),
  '2, new orders': unbalanced(
    'w, d',
    [lastOrder, sums(newOrder, '-max(no_o_id)', 'new_order')],
    'count(*) = 2',
  ),
  '3': unbalanced('w, d', [sums(newOrder, 'max(no_o_id) - min(no_o_id) + 1 - count(*)', 'new_order')]),
  '4': unbalanced('w, d', [sums(order, 'sum(o_ol_cnt)', 'orders'), sums(line, '-count(*)', 'order_line')]),
  '5': unbalanced('w, d, o', [
    sums(`${order}, o_id`, 'count(*)', 'orders WHERE o_carrier_id IS NULL'),
    sums(`${newOrder}, no_o_id`, '-count(*)', 'new_order'),
  ]),
  '6': unbalanced('w, d, o', [
    sums(`${order}, o_id`, 'sum(o_ol_cnt)', 'orders'),
    sums(`${line}, ol_o_id`, '-count(*)', 'order_line'),
  ]),
  '7': unbalanced('w, d, o', [
    sums(`${order}, o_id`, 'sum(o_ol_cnt)', 'orders WHERE o_carrier_id IS NULL'),
    sums(`${line}, ol_o_id`, '-count(*)', 'order_line WHERE ol_delivery_d IS NULL'),
  ]),
  '8': unbalanced('w', [yearOfWarehouse, sums('h_w_id', '-sum(h_amount)', 'history')]),
  '9': unbalanced('w, d', [
    sums(district, 'sum(d_ytd)', 'district'),
    sums('h_w_id, h_d_id', '-sum(h_amount)', 'history'),
  ]),
  '10': unbalanced('w, d, c', [
    sums(customer, 'sum(c_balance)', 'customer'),
    sums('h_c_w_id, h_c_d_id, h_c_id', 'sum(h_amount)', 'history'),
    delivered,
  ]),
  // As the specification states it, it holds only until the first delivery. So deliveries are counted too.
  '11': unbalanced('w, d', [
    sums(order, `count(*) - ${String(deliveredAtFirst(size))}`, 'orders'),
    sums(newOrder, '-count(*)', 'new_order'),
    sums('c_w_id, c_d_id', '-sum(c_delivery_cnt)', 'customer'),
  ]),
  '12': unbalanced('w, d, c', [sums(customer, 'sum(c_balance + c_ytd_payment)', 'customer'), delivered]),
});

/**
 * No condition of the specification notices half of a New-Order with goods from another warehouse. This one does. It does not hold
 * after go-tpc, which takes all goods from the stock of the home warehouse.
 */
export const stockCondition = ({ customers }: TpccSize): Conditions => ({
  stock: unbalanced('w, i', [
    sums('s_w_id, s_i_id', 'sum(s_ytd)', 'stock WHERE s_ytd <> 0'),
    sums('ol_supply_w_id, ol_i_id', '-sum(ol_quantity)', `order_line WHERE ol_o_id > ${String(customers)}`),
  ]),
});

/** A line with examples for each condition that does not hold. */
export async function violations(session: Client, conditions: Conditions): Promise<readonly string[]> {
  const found: string[] = [];
  for (const [name, query] of Object.entries(conditions)) {
    const { rows } = await session.query(`${query} LIMIT 3`);
    if (rows.length > 0) found.push(`condition ${name}: ${JSON.stringify(rows)}`);
  }
  return found;
}
