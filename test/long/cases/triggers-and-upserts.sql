-- case: upsert-twice-after-suppressed-update
create table t (id int primary key, v int); insert into t values (1, 1)
create function f() returns trigger language plpgsql as $$ begin if new is not distinct from old then return null; end if; return new; end $$; create trigger f before update on t for each row execute function f()
insert into t values (1, 1), (1, 1), (2, 2) on conflict (id) do update set v = excluded.v
select * from t

-- case: upsert-cascade-beside-other-with-query
create table p (id int primary key, code int unique); create table c (code int references p (code) on update cascade, n int, v int, primary key (code, n)); insert into p values (1, 10); insert into c values (10, 1, 0)
with u as (insert into p values (1, 20) on conflict (id) do update set code = excluded.code returning id) update c set v = v + 1 from u where c.n = u.id
select * from c

-- case: upsert-function-sees-early-cascade
create table p (id int primary key, code int unique); create table c (id int primary key, code int references p (code) on update cascade); create table seen (id int, code int); insert into p values (1, 10); insert into c values (1, 10)
create function f() returns trigger language plpgsql as $$ begin insert into seen select new.id, code from c; return new; end $$; create trigger f before insert on p for each row execute function f()
insert into p values (1, 20), (2, 30) on conflict (id) do update set code = excluded.code
select * from seen
