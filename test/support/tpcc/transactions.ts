import type { Inputs } from './inputs.ts';
import { districts, stockInfo, upTo } from './schema.ts';

/** The five transactions of TPC-C (clauses 2.4.2 to 2.8.2), between BEGIN and COMMIT. */

type Row = Readonly<Record<string, unknown>>;
export type Query = (text: string, ...values: readonly unknown[]) => Promise<readonly Row[]>;

export interface PlacedOrder {
  readonly warehouse: number;
  readonly district: number;
  readonly id: number;
  readonly customer: number;
  readonly lines: number;
}

const ofCustomer = 'c_w_id = $1 AND c_d_id = $2 AND c_id = $3';
const ofDistrict = 'd_w_id = $1 AND d_id = $2';
const ofLines = 'ol_w_id = $1 AND ol_d_id = $2 AND ol_o_id = $3';

function only(rows: readonly Row[]): Row {
  const [row] = rows;
  if (row === undefined || rows.length > 1) throw new Error(`${String(rows.length)} rows instead of one`);
  return row;
}

/** Of several customers with the last name, the one in the middle. */
async function customerId(query: Query, w: number, d: number, customer: string | number): Promise<number> {
  if (typeof customer === 'number') return customer;
  const named =
    'SELECT c_id FROM customer WHERE c_w_id = $1 AND c_d_id = $2 AND c_last = $3 ORDER BY c_first';
  const rows = await query(named, w, d, customer);
  const middle = Math.ceil(rows.length / 2);
  return Number(only(rows.slice(middle - 1, middle))['c_id']);
}

/**
 * @param remote the share of the lines that another warehouse supplies
 * @returns nothing if the transaction must be rolled back
 */
export async function newOrder(
  query: Query,
  inputs: Inputs,
  remote: number,
): Promise<PlacedOrder | undefined> {
  const [w, d, c, lines] = [inputs.warehouse, inputs.district(), inputs.customerId(), inputs.lines(remote)];
  const buyer = `SELECT c_discount, c_last, c_credit, w_tax FROM customer JOIN warehouse ON w_id = c_w_id WHERE ${ofCustomer}`;
  only(await query(buyer, w, d, c));
  const next = `UPDATE district SET d_next_o_id = d_next_o_id + 1 WHERE ${ofDistrict} RETURNING d_next_o_id, d_tax`;
  const id = Number(only(await query(next, w, d))['d_next_o_id']) - 1;
  const isLocal = lines.every(({ supplier }) => supplier === w);
  const order = [id, d, w, c, new Date(), lines.length, Number(isLocal)];
  await query('INSERT INTO orders VALUES ($1, $2, $3, $4, $5, NULL, $6, $7)', ...order);
  await query('INSERT INTO new_order VALUES ($1, $2, $3)', id, d, w);
  const take = `UPDATE stock SET s_quantity = s_quantity - $3 + CASE WHEN s_quantity - $3 < 10 THEN 91 ELSE 0 END,
      s_ytd = s_ytd + $3, s_order_cnt = s_order_cnt + 1, s_remote_cnt = s_remote_cnt + $4
    WHERE s_w_id = $1 AND s_i_id = $2 RETURNING s_quantity, s_data, ${stockInfo(d)} AS info`;
  for (const [index, { item, supplier, quantity }] of lines.entries()) {
    const [found] = await query('SELECT i_price, i_name, i_data FROM item WHERE i_id = $1', item);
    if (found === undefined) return undefined;
    const { info } = only(await query(take, supplier, item, quantity, Number(supplier !== w)));
    const amount = (quantity * Number(found['i_price'])).toFixed(2);
    const line = [id, d, w, index + 1, item, supplier, quantity, amount, info];
    await query('INSERT INTO order_line VALUES ($1, $2, $3, $4, $5, $6, NULL, $7, $8, $9)', ...line);
  }
  return { warehouse: w, district: d, id, customer: c, lines: lines.length };
}

/** @param remote the share of the customers that belong to another warehouse */
export async function payment(query: Query, inputs: Inputs, remote: number): Promise<void> {
  const [w, d, amount] = [
    inputs.warehouse,
    inputs.district(),
    (inputs.between(100, 500_000) / 100).toFixed(2),
  ];
  const home = inputs.someWarehouse(remote);
  const homeDistrict = home === w ? d : inputs.district();
  const toWarehouse = `UPDATE warehouse SET w_ytd = w_ytd + $2 WHERE w_id = $1
    RETURNING w_name, w_street_1, w_street_2, w_city, w_state, w_zip`;
  const toDistrict = `UPDATE district SET d_ytd = d_ytd + $3 WHERE ${ofDistrict}
    RETURNING d_name, d_street_1, d_street_2, d_city, d_state, d_zip`;
  const names = [
    only(await query(toWarehouse, w, amount))['w_name'],
    only(await query(toDistrict, w, d, amount))['d_name'],
  ];
  const c = await customerId(query, home, homeDistrict, inputs.customer());
  const key = [home, homeDistrict, c];
  const payer = `SELECT c_first, c_middle, c_last, c_street_1, c_street_2, c_city, c_state, c_zip, c_phone, c_since,
    c_credit, c_credit_lim, c_discount, c_balance FROM customer WHERE ${ofCustomer} FOR UPDATE`;
  const pay =
    'c_balance = c_balance - $4, c_ytd_payment = c_ytd_payment + $4, c_payment_cnt = c_payment_cnt + 1';
  if (only(await query(payer, ...key))['c_credit'] === 'BC') {
    const withNote = `UPDATE customer SET ${pay}, c_data = left($5 || c_data, 500) WHERE ${ofCustomer}`;
    await query(withNote, ...key, amount, [...key, w, d, amount, ''].join(' '));
  } else await query(`UPDATE customer SET ${pay} WHERE ${ofCustomer}`, ...key, amount);
  const entry = [c, homeDistrict, home, d, w, new Date(), amount, names.map(String).join('    ')];
  await query('INSERT INTO history VALUES ($1, $2, $3, $4, $5, $6, $7, $8)', ...entry);
}

export async function orderStatus(query: Query, inputs: Inputs): Promise<void> {
  const [w, d] = [inputs.warehouse, inputs.district()];
  const c = await customerId(query, w, d, inputs.customer());
  only(await query(`SELECT c_balance, c_first, c_middle, c_last FROM customer WHERE ${ofCustomer}`, w, d, c));
  const newest = `SELECT o_id, o_entry_d, o_carrier_id, o_ol_cnt FROM orders
    WHERE o_w_id = $1 AND o_d_id = $2 AND o_c_id = $3 ORDER BY o_id DESC LIMIT 1`;
  const order = only(await query(newest, w, d, c));
  const itsLines = `SELECT ol_i_id, ol_supply_w_id, ol_quantity, ol_amount, ol_delivery_d FROM order_line WHERE ${ofLines}`;
  const { length } = await query(itsLines, w, d, order['o_id']);
  if (length !== order['o_ol_cnt']) throw new Error(`${JSON.stringify(order)} has ${String(length)} lines`);
}

export async function delivery(query: Query, inputs: Inputs): Promise<void> {
  const [w, carrier] = [inputs.warehouse, inputs.between(1, 10)];
  const waiting = 'new_order WHERE no_w_id = $1 AND no_d_id = $2';
  const carry =
    'UPDATE orders SET o_carrier_id = $4 WHERE o_w_id = $1 AND o_d_id = $2 AND o_id = $3 RETURNING o_c_id';
  const charge = `UPDATE customer SET c_balance = c_balance + $4, c_delivery_cnt = c_delivery_cnt + 1 WHERE ${ofCustomer}`;
  for (const d of upTo(districts)) {
    const [oldest] = await query(`SELECT no_o_id FROM ${waiting} ORDER BY no_o_id LIMIT 1 FOR UPDATE`, w, d);
    if (oldest === undefined) continue;
    const key = [w, d, oldest['no_o_id']];
    await query(`DELETE FROM ${waiting} AND no_o_id = $3`, ...key);
    const { o_c_id: c } = only(await query(carry, ...key, carrier));
    await query(`UPDATE order_line SET ol_delivery_d = $4 WHERE ${ofLines}`, ...key, new Date());
    const { sum } = only(await query(`SELECT sum(ol_amount) FROM order_line WHERE ${ofLines}`, ...key));
    await query(charge, w, d, c, sum);
  }
}

export async function stockLevel(query: Query, inputs: Inputs): Promise<void> {
  const [w, d] = [inputs.warehouse, inputs.district()];
  const { d_next_o_id: next } = only(
    await query(`SELECT d_next_o_id FROM district WHERE ${ofDistrict}`, w, d),
  );
  const scarce = `SELECT count(DISTINCT s_i_id) FROM order_line JOIN stock ON s_w_id = ol_w_id AND s_i_id = ol_i_id
    WHERE ol_w_id = $1 AND ol_d_id = $2 AND ol_o_id >= $3 AND ol_o_id < $4 AND s_quantity < $5`;
  only(await query(scarce, w, d, Number(next) - 20, next, inputs.between(10, 20)));
}
