-- case: skip-locked-follows-a-free-row
create table t (id int primary key, code int unique, n int); insert into t select g, g, 0 from generate_series(1, 4) g
begin; declare c cursor for select * from t order by id for update skip locked; fetch 1 from c
B: update t set code = 20 where id = 2; update t set id = 30 where id = 3 -- at once
fetch all from c
commit

-- case: xmin-as-a-number-by-other-ways
create table t (id int primary key); insert into t values (1)
K: do $$ begin perform from t where xmin::varchar(20)::bigint > 5; assert false; exception when feature_not_supported then end $$
K: do $$ begin perform from (select xmin::text as x from t offset 0) s where x::bigint > 5; assert false; exception when feature_not_supported then end $$

-- case: rows-that-a-trigger-changes-before-their-turn
create table t (id int primary key, n int); create table u (id int); insert into t select g, 0 from generate_series(1, 4) g
create function f() returns trigger language plpgsql as $$ begin delete from t where id = new.id + 1; return new; end $$; create trigger f before insert on u for each row execute function f()
insert into u select id from t order by id for update
select * from u
select * from t

-- case: cursor-moment-is-declare
create table a (id int primary key, n int); create table b (id int primary key, n int); create table w (id int primary key, n int)
insert into a values (1, 0), (2, 0), (3, 0); insert into b select * from a
begin; declare c cursor for select id, n from a union all select id + 10, n from b order by 2, 1
B: update a set n = 7; update b set n = 7
fetch all c
commit

-- case: cursor-moment-is-declare-after-write
create table a (id int primary key, n int); create table b (id int primary key, n int); create table w (id int primary key, n int)
insert into a values (1, 0), (2, 0), (3, 0); insert into b select * from a
begin; insert into w values (1, 0)
declare c cursor for select id, n from a union all select id + 10, n from b order by 2, 1
B: update a set n = 7; update b set n = 7
fetch all c
commit

-- case: aside-ended-by-second-query
create table a (id int primary key, n int); create table b (id int primary key, n int); create table w (id int primary key, n int)
insert into a values (1, 0), (2, 0), (3, 0); insert into b select * from a
begin; insert into w values (1, 0)
declare c cursor for select n from a where id = 1 union all select n from b where id = 1
fetch 1 c
B: update a set n = 7; update b set n = 7
select count(*) from (select id, n from a union all select id + 10, n from b) s
fetch all c
commit

-- case: aside-ended-by-second-cursor
create table a (id int primary key, n int); create table b (id int primary key, n int); create table w (id int primary key, n int)
insert into a values (1, 0), (2, 0), (3, 0); insert into b select * from a
K: alter table a set (distribute_by = id, partitions = 4)
begin; insert into w values (1, 0)
declare c cursor for select id, n from a union all select id + 10, n from b order by 2, 1
B: update a set n = 7; update b set n = 7
declare d cursor for select id, n from a union all select id + 10, n from b order by 2, 1
fetch all c
fetch all d
commit

-- case: snapshot-sticks-after-for-update
create table a (id int primary key, n int); create table b (id int primary key, n int); create table w (id int primary key, n int)
insert into a values (1, 0), (2, 0), (3, 0); insert into b select * from a
begin; select id, (select n from b where id = 2) from a where id = 1 for update
B: update b set n = 7
select * from b
update b set n = n + 1 where n = 7
commit
begin; with x as (select * from a where id = 1 for update) select * from x union all select * from b
B: update b set n = 9
select * from b
commit

-- case: snapshot-sticks-after-update
create table a (id int primary key, n int); create table b (id int primary key, n int); create table w (id int primary key, n int)
insert into a values (1, 0), (2, 0), (3, 0); insert into b select * from a
begin; update a set n = length(md5(a.n::text || random())) where id = 1 returning (select max(n) from b)
B: update b set n = 7
select * from b
commit
begin; with x as (update a set n = 1 where id = 1 returning *) select * from b union all select * from w union all select * from x
B: update b set n = 8
select * from b
commit

-- case: do-nothing-repeated-key-waits
create table t (id int primary key, code int unique, n int); insert into t values (1, 1, 0), (2, 2, 0)
begin; select * from t where id = 1 for update
B: insert into t values (1, 7, 0), (1, 8, 0), (3, 3, 0) on conflict (id) do nothing -- at once
commit
select * from t

-- case: do-nothing-keeps-lock-after-wait
create table t (id int primary key, code int unique, n int); insert into t values (1, 1, 0), (2, 2, 0)
begin; delete from t where id = 1
B: begin; insert into t values (1, 1, 5) on conflict do nothing
rollback
update t set n = 9 where id = 1 -- at once
B: commit

-- case: do-nothing-batch-decides-before-wait
create table t (id int primary key, code int unique, n int); insert into t values (1, 1, 0), (2, 2, 0)
begin; update t set n = 1 where id = 1
B: insert into t values (1, 1, 5), (2, 2, 5) on conflict do nothing
delete from t where id = 2; commit
B: select * from t

-- case: unique-text-becomes-primary
create table t (k text not null unique)
alter table t add primary key (k)
insert into t values (repeat('x', 766) || 'a'), (repeat('x', 766) || 'b') on conflict do nothing
select right(k, 2) from t
delete from t
insert into t values (repeat('x', 766) || 'a'), (repeat('x', 766) || 'b')

-- case: primary-key-on-existing-long-keys
create table t (k text not null); create unique index i on t (k)
insert into t values (repeat('x', 766) || 'a'), (repeat('x', 766) || 'b')
alter table t add primary key using index i
select right(k, 2) from t

-- case: longest-varchar-key-becomes-text
create table t (k varchar(700) primary key)
alter table t alter k type text
insert into t values (repeat('x', 766) || 'a'), (repeat('x', 766) || 'b')
create table u (a text, b text, unique (a, b)); alter table u add primary key (a, b)
insert into u values ('a', repeat('x', 382) || 'a'), ('a', repeat('x', 382) || 'b')

-- case: ddl-of-trigger-beside-new-snapshot
create table a (id int primary key, n int); create table b (id int primary key, n int); create table w (id int primary key, n int)
insert into a values (1, 0), (2, 0), (3, 0); insert into b select * from a
create function f() returns trigger language plpgsql as $$ begin create table if not exists x (id int references a); return null; end $$; create trigger f before insert on w for each row execute function f()
insert into w select id, n from a union all select id + 10, n from b
select * from x

-- case: rollback-of-widened-primary-key
create table t (k varchar(255) primary key, n int); insert into t values ('a', 0), ('b', 0)
K: set kluster.small_table_rows = 0
begin; alter table t alter k type varchar(768)
rollback
select * from t for key share
B: delete from t where k = 'a'
alter table t add x int

-- case: sharer-of-a-text-key-updates-the-row
create table t (k text primary key, n int); create table c (k text references t on delete cascade); insert into t values ('a', 0), ('b', 0), ('c', 0)
begin; insert into c values ('a'), ('b')
B: update t set n = 1 -- at once
B: begin; update t set n = 2 where k = 'c'; delete from t where k = 'a'; commit
update t set n = 3 where k = 'a' -- at once
commit
B: select * from t full join c using (k)

-- case: own-and-other-key-sharer
create table p (id int primary key, n int); insert into p values (2, 0), (4, 0)
B: begin; select * from p where id = 4 for key share
begin; select * from p where id = 2 for key share
B: update p set id = id + 10
commit
B: commit
table p

-- case: key-share-after-an-update-under-the-strongest-lock
create table p (id int primary key, n int); insert into p values (1, 0), (2, 0), (3, 0)
begin; select from p where id = 2 for update; update p set n = 1 where id >= 2
B: select * from p order by id for key share
commit
begin; select from p where id = 2 for update; update p set n = 2 where id = 2
B: begin isolation level repeatable read; select * from p for key share
commit
B: rollback

-- case: check-fails-before-the-wait
create table t (id int primary key, n int check (n >= 0)); insert into t values (1, 0)
begin; update t set n = 5
B: update t set n = n - 1 where id = 1 -- at once
commit
table t

-- case: recheck-beside-partitions-without-keys
create table p (id int) partition by range (id); create table p1 partition of p default; create table c (id int, n int); insert into p values (1); insert into c values (1, 0)
begin; update c set n = 1
B: update c set n = n + 1 from p where p.id = c.id
commit
table c

-- case: search-for-children-in-a-snapshot-passes-their-updates
create table p (id int primary key); create table c (id int primary key, p int references p, n int); insert into p values (1); insert into c values (1, 1, 0)
begin; update c set n = 1
B: begin isolation level repeatable read; delete from p -- at once
B: rollback
commit

-- case: a-locking-subquery-returns-a-new-key
create table p (id int primary key, code int unique, ref int, n int); insert into p values (2, 4, 2, 0), (4, 6, 2, 1), (6, 2, 4, 0)
begin; update p set id = id + 10 where n = 0 returning *
B: update p set n = p.n + 1 where id = (select id from p where n = 0 order by p.code desc, p.id limit 1 for update)
commit
B: table p

-- case: a-locking-subquery-returns-a-moved-row
create table p (id int primary key, code int unique, ref int, n int); insert into p values (2, 4, 2, 0), (4, 6, 2, 1), (6, 2, 4, 0)
K: alter table p set (distribute_by = id, partitions = 3)
begin; update p set id = id + 10 where n = 0 returning *
B: update p set n = p.n + 1 where id = (select id from p where n = 0 order by p.code desc, p.id limit 1 for update)
commit
B: table p

-- case: wait-in-nested-subquery
create table t (id int primary key, v int); insert into t values (2, 0), (4, 1)
begin; update t set id = 12 where id = 2
B: update t set v = v + 5 where id = (select id from (select id from t where v = 0 order by id limit 1 for update) s)
commit
B: table t

-- case: wait-in-nested-subquery-distributed
create table t (id int primary key, v int); insert into t values (2, 0), (4, 1)
K: alter table t set (distribute_by = id, partitions = 2)
begin; update t set id = 12 where id = 2
B: delete from t where id = (select id from (select id from t where v = 0 order by id limit 1 for update) s) returning *
commit
B: table t

-- case: wait-in-locking-view
create table t (id int primary key, v int); insert into t values (2, 0), (4, 1)
create view next as select id from t where v = 0 order by id limit 1 for update
begin; update t set id = 12 where id = 2
B: select * from t where id = (select id from next) for update
commit

-- case: wait-in-changing-with
create table t (id int primary key, v int); insert into t values (2, 0), (4, 1); create table q (id int primary key, ref int); insert into q values (1, 2)
begin; update q set ref = 3; insert into t values (3, 0)
B: with d as (delete from q returning ref) update t set v = 9 where id = (select ref from d)
commit
B: table t

-- case: wait-in-changing-with-then-read
create table t (id int primary key, v int); insert into t values (2, 0), (4, 1); create table q (id int primary key, ref int); insert into q values (1, 2)
K: alter table t set (distribute_by = id, partitions = 2)
begin; update q set ref = 3; insert into t values (3, 0)
B: with d as (update q set ref = ref returning ref) select * from t where id = (select ref from d)
commit
