-- case: set-null-reaches-update-restrict
K: select set_config('kluster.default_shard', min(id)::text, false) from kluster.shards()
create table p (id int primary key); create table c (id int primary key, p int references p on delete set null unique); insert into p values (1), (2), (3); insert into c values (1, 1)
create table g (id int primary key, p int references c (p) on update restrict); insert into g values (1, 1)
delete from p where id = 1
B: select * from p; select * from c

-- case: set-null-reaches-delete-restrict
K: select set_config('kluster.default_shard', min(id)::text, false) from kluster.shards()
create table p (id int primary key); create table c (id int primary key, p int references p on delete set null unique); insert into p values (1), (2), (3); insert into c values (1, 1)
create table g (id int primary key, p int references c (p) on delete restrict); insert into g values (1, 1)
delete from p where id = 1
B: select * from p; select * from c

-- case: name-add-below-renamed-level
create table p (id int primary key); create table c (id int, p int) partition by range (id)
create table m (id int, p int, constraint fk unique (id)) partition by range (id)
create table c1 partition of m default
alter table c attach partition m default
alter table c add constraint fk foreign key (p) references p
select conrelid::regclass::text, conname, confrelid::regclass::text from pg_constraint where contype = 'f' and connamespace = 'public'::regnamespace
B: select conrelid::regclass::text, conname, confrelid::regclass::text from pg_constraint where contype = 'f' and connamespace = 'public'::regnamespace

-- case: name-attach-below-renamed-level
create table p (id int primary key); create table c (id int, p int) partition by range (id)
create table m (id int, p int, constraint fk unique (id)) partition by range (id)
alter table c attach partition m default
alter table c add constraint fk foreign key (p) references p
create table c1 (id int, p int, constraint fk_1 check (id >= 0), constraint m_p_fkey check (id < 99))
alter table m attach partition c1 default
select conrelid::regclass::text, conname, confrelid::regclass::text from pg_constraint where contype = 'f' and connamespace = 'public'::regnamespace
B: select conrelid::regclass::text, conname, confrelid::regclass::text from pg_constraint where contype = 'f' and connamespace = 'public'::regnamespace

-- case: name-attach-below-adopted-key
create table p (id int primary key); create table c (id int, p int) partition by range (id)
create table m (id int, p int constraint own references p) partition by range (id)
alter table c attach partition m default
alter table c add constraint fk foreign key (p) references p
create table c1 (id int, p int, constraint own check (id >= 0))
alter table m attach partition c1 default
select conrelid::regclass::text, conname, confrelid::regclass::text from pg_constraint where contype = 'f' and connamespace = 'public'::regnamespace
B: select conrelid::regclass::text, conname, confrelid::regclass::text from pg_constraint where contype = 'f' and connamespace = 'public'::regnamespace

-- case: name-create-partition
create table p (id int primary key); create table c (id int, p int) partition by range (id)
alter table c add constraint fk foreign key (p) references p
create table c1 partition of c (constraint fk check (id >= 0)) default
select conrelid::regclass::text, conname, confrelid::regclass::text from pg_constraint where contype = 'f' and connamespace = 'public'::regnamespace
B: select conrelid::regclass::text, conname, confrelid::regclass::text from pg_constraint where contype = 'f' and connamespace = 'public'::regnamespace

-- case: name-generated-check-in-other-schema
create table p (id int primary key); create table c (id int, p int constraint c1_id_check references p) partition by range (id)
create schema s
create table s.c1 partition of c (check (id >= 0)) default
select conrelid::regclass::text, conname, contype from pg_constraint where connamespace::regnamespace::text in ('public', 's')
B: select conrelid::regclass::text, conname, contype from pg_constraint where connamespace::regnamespace::text in ('public', 's')

-- case: name-check-like-inherited-primary-key
create table p (id int primary key); create table c (id int primary key, p int constraint fk references p) partition by range (id)
create table c1 partition of c (constraint c1_pkey check (id >= 0)) default
select conrelid::regclass::text, conname, contype from pg_constraint where connamespace::regnamespace::text in ('public', 's')
B: select conrelid::regclass::text, conname, contype from pg_constraint where connamespace::regnamespace::text in ('public', 's')

-- case: name-check-like-inherited-unique-key
create table p (id int primary key); create table c (id int unique, p int constraint fk references p) partition by range (id)
create table c1 partition of c (constraint c1_id_key check (id >= 0)) default partition by range (id)
select conrelid::regclass::text, conname, contype from pg_constraint where connamespace::regnamespace::text in ('public', 's')
B: select conrelid::regclass::text, conname, contype from pg_constraint where connamespace::regnamespace::text in ('public', 's')

-- case: after-trigger-sees-cascades-of-later-rows
create table p (id int primary key); create table c (id int primary key, p bigint references p on delete cascade); create table audit (id int, remaining bigint); insert into p values (1), (2); insert into c values (1, 1), (2, 2)
create function f() returns trigger language plpgsql as $$ begin insert into audit select old.id, count(*) from c; return null; end $$; create trigger f after delete on p for each row execute function f()
delete from p
select * from audit order by id

-- case: cascade-diamond-with-no-action
create table tenant (id int primary key); create table project (id int primary key, tenant int references tenant on delete cascade); create table task (id int primary key, tenant int references tenant on delete cascade, project int references project)
insert into tenant values (1); insert into project values (1, 1); insert into task values (1, 1, 1)
delete from tenant
select count(*) from task
