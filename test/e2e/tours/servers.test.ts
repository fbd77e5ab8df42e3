import { findMysql } from '../../../src/base/engines/installation/installation.ts';
import { tours } from '../../support/tours/all-tours.ts';
import { testTour, Tour } from '../../support/tours/tour.ts';
import { mysqlChoice, renumberedMysql } from '../../support/update/mysql-versions.ts';

const mysql = await findMysql();

async function start(): Promise<Tour> {
  const choice = await mysqlChoice([mysql]);
  const tour = await Tour.start({
    network: '127.0.101',
    machines: 3,
    metadataOnMachine: true,
    mysql: choice.directory,
  });
  await choice.add(await renumberedMysql(mysql));
  return tour;
}

testTour(start, { ha_mode: 'rbr', nodes: '3', comps: '2', mysql_version: mysql.version }, tours.servers);
