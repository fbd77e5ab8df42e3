-- The partitions of a shard share a request.

-- case: lookups-and-first-rows
create table item (tenant int, id int, gone int, code text, price numeric(8,2), weight float8, light float4, seen timestamptz, flag bool, doc jsonb, raw bytea, primary key (tenant, id)); alter table item drop gone
K: alter table item set (distribute_by = tenant, partitions = 6)
create index on item (id); create index on item (seen); create index on item (code)
insert into item select g % 23, g, repeat('c', g % 3 * 500) || g, g / 7.0, g / 3.0, g / 3.0, case when g % 40 > 0 then timestamptz '2020-01-01 00:00+00' + g * interval '1 hour' end, g % 2 = 0, jsonb_build_array(g), decode(md5(g::text), 'hex') from generate_series(1, 300) g; analyze item
select * from item where id = 77
select * from item where id in (1, 2, 3, 40, 999)
select from item where id < 9
select id, seen from item order by seen desc, id limit 12
select id, seen from item order by seen, id limit 5 offset 290
select id from item order by code desc limit 7
select id from item where md5(code) like 'a%' order by id desc limit 4
select id from item where id < 30 order by price desc
select count(*), sum(price), avg(price), max(code), min(weight) from item where id < 100
select flag, count(*) from item group by 1
select count(*) from (select from item where id < 20 limit 1) few
create temporary sequence calls; select nextval('calls') from item where id < 20 limit 1; select nextval('calls')
select exists (select from item where id = 5), exists (select from item where id = 999)
select id from item where id < 20 and 100 / (id - 7) > 0
prepare first (int, int) as select id from item where id > $1 order by seen desc, id limit $2; prepare one (int, int) as select * from item where id = $1 limit $2; set plan_cache_mode = force_generic_plan
execute first (250, 3) -- ordered
execute one (77, 1)
execute one (null, 1)
select g, (select count(*) from item where id < g) from generate_series(1, 3) g
select g, id from generate_series(1, 2) g, item where id < 4

-- case: changes-and-waits
create table item (tenant int, id int, n int, primary key (tenant, id))
K: alter table item set (distribute_by = tenant, partitions = 6)
create index on item (id); insert into item select g % 23, g, 0 from generate_series(1, 100) g
begin; update item set n = n + 1 where id < 10
B: update item set n = n + 1 where id = 50 -- at once
B: update item set n = n + 10 where id in (5, 6, 60) and n < 5
update item set tenant = tenant + 1 where id = 5
savepoint s; delete from item where id < 30
select count(*) from item where id < 40
rollback to s; update item set n = n + 100 where n = 1 and id > 7 returning id, n
commit
select * from item where n > 0
begin; select id from item where id in (1, 2) for update
B: select id from item where id < 5 order by id limit 2 for update skip locked -- at once
B: delete from item where id < 4 returning id
commit

-- case: keys-to-a-global-key
create table project (id bigint primary key, tenant int not null, code text unique); create table task (id int primary key, tenant int not null, project int references project on delete cascade); create table note (id int primary key, code text references project (code) deferrable)
K: alter table project set (distribute_by = tenant, partitions = 4); alter table task set (distribute_by = tenant, partitions = 4); alter table note set (distribute_by = id, partitions = 4)
insert into project select g, g % 9, repeat('p', g % 2 * 900) || g from generate_series(1, 40) g
insert into task values (1, 1, 1)
insert into task values (2, 2, 1), (3, 3, 1), (4, 4, 1)
insert into task values (5, 1, 99)
insert into task select g, g % 7, g % 41 + 1 from generate_series(10, 400) g
insert into task select g, g % 7, g % 40 + 1 from generate_series(10, 400) g
insert into note select id, code from project where id > 30
insert into note values (1, 'none')
begin; set constraints all deferred; insert into note values (1, 'later'), (2, '32'); insert into project values (41, 5, 'later'); commit
begin; insert into task values (500, 2, 2), (501, 3, 4), (502, 5, 6)
B: delete from project where id = 3 -- at once
B: delete from project where id = 4
commit
begin; delete from project where id = 2
B: insert into task values (503, 2, 2)
commit
begin; update project set tenant = tenant + 1 where id = 6
B: insert into task values (504, 0, 6)
commit
begin isolation level repeatable read; select count(*) from project
B: insert into project values (50, 1, 'new')
savepoint s; insert into task values (505, 1, 50)
rollback to s; insert into task values (505, 1, 7), (506, 7, 7); commit
select project, count(*) from task group by 1

-- case: cursors-and-snapshots
create table item (tenant int, id int, n int, primary key (tenant, id))
K: alter table item set (distribute_by = tenant, partitions = 6)
create index on item (id); insert into item select g % 23, g, 0 from generate_series(1, 100) g; analyze item
begin; declare c cursor for select id, n from item where id < 13 order by id; declare d cursor for select n from item where id < 5
fetch 2 from c
B: update item set n = 1 where id < 20
savepoint s; fetch 2 from c
delete from item where id between 3 and 8
select 1 / 0
rollback to s; update item set n = 2 where id < 11
fetch all from c
fetch all from d
commit
begin isolation level repeatable read; select sum(n) from item where id < 30
B: update item set n = 5 where id in (1, 25)
select id, n from item where id in (1, 2, 25)
select id from item order by n desc, id limit 3
update item set n = 7 where id in (2, 3)
update item set n = 7 where id in (4, 25)
rollback
begin isolation level serializable; select sum(n) from item where id < 9
B: begin isolation level serializable; select sum(n) from item where id between 50 and 60
B: update item set n = 9 where id = 1
update item set n = 9 where id = 55
B: commit
commit

-- case: policies-and-settings
create table item (tenant int, id int, owner text, primary key (tenant, id))
K: alter table item set (distribute_by = tenant, partitions = 6)
insert into item select g % 23, g, 'o' || g % 3 from generate_series(1, 60) g
alter table item enable row level security; alter table item force row level security; create policy own on item using (owner = current_setting('app.owner'))
set app.owner = 'o1'; select id from item where id < 20
update item set owner = owner where id < 20
begin; declare c cursor for select id from item where id < 20; set local app.owner = 'o2'
move all in c
select id from item order by id desc limit 3
commit

-- case: partitions-with-other-columns
create table item (k int, a float8, b text) partition by list (k); create table one (b text, gone int, k int, a float8); alter table one drop gone; create table two (k int, a float8, b text, primary key (b))
alter table item attach partition one for values in (1); alter table item attach partition two for values in (2); create table three partition of item for values in (3); create table four partition of item for values in (4)
insert into item select g % 4 + 1, g / 3.0, g from generate_series(1, 20) g
select * from item where a < 3
update item set a = 0 where a < 2
delete from item where a > 5
analyze item; select * from item order by b limit 9
select attname, null_frac, n_distinct from pg_stats where tablename = 'item'

-- case: deletion-of-many-rows-in-a-transaction
create table item (tenant int, id int, n int, primary key (tenant, id))
K: alter table item set (distribute_by = tenant, partitions = 2)
insert into item select 1, g, 0 from generate_series(1, 60) g
B: begin; update item set n = 1 where id = 3; update item set id = 104 where id = 4; delete from item where id = 5; update item set tenant = 3 where id = 6
begin; update item set n = 0 where id = 60; delete from item where n = 0 and (id < 10 or id > 100)
B: commit
B: update item set n = 2 where id = 3
commit
B: begin; select id from item where id = 12 for key share
begin; update item set n = 0 where id = 60; delete from item where id between 10 and 15
B: update item set n = 3 where id = 12 -- at once
B: commit
B: select id from item where id = 13 for key share
commit
select * from item where id < 20 or id > 100

-- case: lookups-by-a-global-key
create table account (id int primary key, tenant int not null, email text unique, n int)
K: alter table account set (distribute_by = tenant, partitions = 6)
insert into account select g, g % 23, 'm' || g, 0 from generate_series(1, 60) g
select * from account where id = 7
select * from account where email = 'm8' limit 1
select * from account where id = 99
select * from account where id = 7 and n = 1
prepare one (text, int) as select id from account where email = $1 limit $2; set plan_cache_mode = force_generic_plan
execute one ('m9', 1)
execute one ('none', 1)
update account set n = 1 where id = 99
begin; update account set tenant = tenant + 1, n = 1 where id = 7; select * from account where id = 7
B: select * from account where id = 7 -- at once
B: update account set n = n + 10 where id = 7
delete from account where email = 'm9'; select * from account where id = 9
savepoint s; update account set n = 5 where id = 10 returning *
rollback to s; declare c cursor for select * from account where id = 10; update account set n = 6 where id = 10; fetch all from c
commit
begin; select * from account where id = 11 for update
B: delete from account where id = 11 returning *
update account set tenant = 0 where id = 11; commit
select * from account where id between 7 and 11
