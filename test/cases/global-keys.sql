-- case: orm-table-by-tenant
create table account (id bigserial primary key, tenant int not null, email text unique); insert into account (tenant, email) select g, g || '@example.org' from generate_series(1, 40) g
K: alter table account set (distribute_by = tenant)
insert into account (tenant, email) values (1, 'a@example.org')
B: insert into account (tenant, email) values (2, 'a@example.org')
B: insert into account values (3, 77, 'b@example.org')
insert into account values (100, 1, null), (101, 2, null), (102, 3, 'c@example.org')
insert into account values (110, 1, 'd'), (111, 2, 'd')
insert into account select 200 + g, g, 'x' || g % 700 from generate_series(1, 701) g
insert into account select 200 + g, g, 'x' || g from generate_series(1, 701) g
update account set email = '1@example.org' where id = 2
update account set id = 1 where id = 2
update account set tenant = tenant + 1 where id < 30
update account set email = email, id = id where tenant < 9
delete from account where id = 5; insert into account values (5, 999, '5@example.org')
B: select count(*), count(distinct id), count(distinct email), sum(tenant) from account

-- case: arbiters-in-other-partitions
create table member (id int primary key, tenant int, email text unique, visits int default 0)
K: alter table member set (distribute_by = tenant, partitions = 5)
insert into member select g, g, 'm' || g from generate_series(1, 9) g
insert into member values (1, 2, 'new') on conflict do nothing returning id
insert into member select 100 + g, g + 1, 'm' || g from generate_series(7, 12) g on conflict (email) do nothing returning id
insert into member values (1, 3, 'other') on conflict (email) do nothing
insert into member values (1, 3, 'm2') on conflict (email) do nothing
insert into member select 200 + g, g + 1, 'm' || g from generate_series(1, 14) g on conflict (email) do update set visits = member.visits + 1 returning id, tenant, visits, xmax = 0
insert into member values (300, 1, 'twice'), (301, 2, 'twice'), (302, 3, 'twice') on conflict (email) do update set visits = 7
insert into member values (300, 1, 'twice'), (301, 2, 'twice'), (302, 3, 'twice') on conflict (email) do nothing returning id
insert into member select g, g + 2, 'moved' || g from generate_series(1, 6) g on conflict on constraint member_pkey do update set tenant = excluded.tenant, email = excluded.email where member.id <> 4 returning *
insert into member values (1, 50, 'x'), (1, 51, 'y') on conflict (id) do update set tenant = excluded.tenant
insert into member values (1, 52, 'm8') on conflict (id) do update set email = excluded.email
B: select * from member order by id

-- case: a-duplicate-waits-for-the-writer
create table login (id int primary key, name text unique)
K: alter table login set (distribute_by = id, partitions = 4)
begin; insert into login values (1, 'ann')
B: insert into login values (2, 'bob') -- at once
B: insert into login values (3, 'ann')
commit
begin; insert into login values (4, 'cy')
B: insert into login values (3, 'cy')
rollback
begin; delete from login where name = 'ann'
B: insert into login values (5, 'ann'), (6, 'di')
rollback
begin; delete from login where name = 'ann'
B: insert into login values (5, 'ann')
commit
begin; insert into login values (7, 'ed')
B: insert into login values (8, 'ed') on conflict (name) do update set name = 'eddy' returning *
commit
begin; select id from login where name = 'bob' for update
B: insert into login values (9, 'bob') on conflict do nothing -- at once
B: insert into login values (9, 'bob') -- at once
commit
select * from login order by id

-- case: errors-and-triggers-name-the-table
create table owner (id int primary key); create table pet (gone int, id int primary key, owner int references owner, name text not null check (name <> ''), tag text unique); create table visit (id int primary key, pet int references pet); alter table pet drop gone
K: alter table pet set (distribute_by = owner, partitions = 3)
K: alter table owner set (distribute_by = id, partitions = 3)
K: alter table visit set (distribute_by = id, partitions = 2)
create function failure(statement text) returns text language plpgsql as $$ declare m text; d text; t text; c text; n text; begin execute statement; return 'none'; exception when others then get stacked diagnostics m = message_text, d = pg_exception_detail, t = table_name, c = constraint_name, n = column_name; return concat_ws('|', m, d, t, c, n); end $$
insert into owner select generate_series(1, 5); insert into pet values (1, 1, 'Rex', 'a'), (2, 2, 'Tom', 'b'); insert into visit values (1, 1)
select failure('insert into pet values (1, 1, ''x'')'), failure('insert into pet values (1, 3, ''x'')'), failure('insert into pet values (3, 3, ''x'', ''a''), (4, 4, ''y'', null)')
select failure('insert into pet values (3, 1, null)'), failure('update pet set name = '''' where id = 1'), failure('insert into pet values (3, 9, ''x'')'), failure('delete from owner where id = 1'), failure('delete from pet'), failure('insert into visit values (2, 9)')
select failure('alter table pet add constraint short check (length(name) < 2)'), failure('create unique index same on pet ((length(name)))')
create table seen (n serial, what text); create function note() returns trigger language plpgsql as $$ begin insert into seen (what) values (concat_ws(' ', tg_when, tg_op, tg_table_name, tg_relid::regclass, old, new)); return coalesce(new, old); end $$
create trigger b before insert or update or delete on pet for each row execute function note(); create trigger a after insert or update or delete on pet for each row execute function note()
update pet set owner = 3 where id = 1; update pet set owner = 4 where id = 1; update pet set owner = 5 where id = 1 returning *
insert into pet values (2, 3, 'Tim') on conflict (id) do update set owner = excluded.owner returning *; insert into pet values (2, 4, 'Tam') on conflict (id) do update set owner = excluded.owner, name = excluded.name
delete from pet where id = 2
select what from seen order by n
select * from visit

-- case: a-trigger-sets-the-distribution-column
create table ticket (id int primary key, title text); create sequence numbers
K: alter table ticket set (distribute_by = id, partitions = 4)
create function number() returns trigger language plpgsql as $$ begin new.id := coalesce(new.id, nextval('numbers')); return new; end $$; create trigger number before insert on ticket for each row execute function number()
insert into ticket (title) select 't' || g from generate_series(1, 9) g returning *
select setval('numbers', 5)
insert into ticket (title) select 'u' || g from generate_series(1, 7) g on conflict (id) do update set title = excluded.title returning *, xmax = 0
B: select * from ticket where id = 3 or id = 11 order by id

-- case: new-keys-check-all-partitions
create table item (id int, code text, size int); insert into item select g, 'c' || g % 50, g from generate_series(1, 51) g
K: alter table item set (distribute_by = id, partitions = 8)
alter table item add unique (code)
create unique index on item (upper(code))
create unique index on item (upper(code)) where id > 1
B: insert into item values (60, 'C7', 60)
B: insert into item values (0, 'C7', 60)
alter table item add primary key (size)
B: update item set size = 1 where id = 2
alter table item alter size type bigint
B: insert into item values (61, 'new', 2)
alter table item add nick text; alter table item add unique nulls not distinct (nick)
update item set nick = 'n' || id where id > 0; alter table item add unique nulls not distinct (nick)
B: insert into item values (62, 'newer', 62)

-- case: deferred-keys
create table seat (id int primary key, place int unique deferrable initially deferred); insert into seat select g, g from generate_series(1, 9) g
K: alter table seat set (distribute_by = id, partitions = 4)
begin; update seat set place = 2 where id = 1; update seat set place = 1 where id = 2; commit
begin; update seat set place = 5 where id = 3
commit
update seat set place = place + 1
begin; insert into seat values (10, 4)
set constraints all immediate
rollback
select * from seat order by id

-- case: foreign-keys-to-a-global-key
create table team (id int primary key, tenant int, code text unique); create table player (id int primary key, team int references team on delete cascade on update cascade, code text references team (code) on delete set null)
K: alter table team set (distribute_by = tenant, partitions = 4)
K: alter table player set (distribute_by = id, partitions = 2)
insert into team select g, g, 't' || g from generate_series(1, 6) g
insert into player select g, g % 6 + 1, 't' || (g % 5 + 1) from generate_series(1, 20) g
insert into player values (30, 9, null)
update team set tenant = tenant + 1
update team set id = id + 10, tenant = tenant + 1 where id < 3
begin; insert into player values (31, 3, null)
B: delete from team where id = 3
commit
begin; update team set tenant = 77 where id = 4
B: insert into player values (32, 4, 't4')
commit
select * from player order by id

-- case: snapshots-and-global-keys
create table tag (id int primary key, name text unique); insert into tag values (1, 'old')
K: alter table tag set (distribute_by = id, partitions = 4)
begin isolation level repeatable read; insert into tag values (2, 'two')
B: insert into tag values (3, 'three'), (4, 'twelve') -- at once
delete from tag where id = 1; insert into tag values (5, 'old')
savepoint s; insert into tag values (6, 'three')
rollback to s; insert into tag values (6, 'three') on conflict do nothing
rollback to s; insert into tag values (6, 'three') on conflict (name) do update set id = 7
rollback to s; insert into tag values (8, 'two') on conflict (name) do update set id = 9 returning *
commit
select * from tag order by id

-- case: renames-follow-a-deferred-duplicate-that-is-gone
create table t (id int primary key, code int unique deferrable initially deferred); insert into t values (1, 1), (2, 2); create schema other
K: alter table t set (distribute_by = id, partitions = 2)
begin; insert into t values (3, 1); delete from t where id = 1; alter table t rename column code to c2; commit
begin; insert into t values (1, 1); delete from t where id = 3; alter table t rename to u; commit
begin; insert into u values (3, 1); delete from u where id = 1; alter table u set schema other; commit
B: table other.u
