# Four users of a forum on ActiveRecord. No transaction is repeated, so a deadlock fails the run.
require 'active_record'
require 'active_record/fixtures'
require 'stringio'
require 'tmpdir'
require 'yaml'

# The line of the manual (docs/sql/definitions.md). With it, schema.rb must equal the one from PostgreSQL.
ActiveRecord::SchemaDumper.prepend(Module.new { def dump(out) = out << super(StringIO.new).string.gsub(/^ *(enable_extension|create_schema) "(\w+\.)?kluster"\n/, "") })

USERS = 4
ROUNDS = 25
ADDRESSES = ENV.fetch('DATABASES').split

def connect(user)
  ActiveRecord::Base.establish_connection("postgresql://#{ADDRESSES[user % ADDRESSES.size]}")
end

connect(0)
ActiveRecord::Schema.define do
  create_table :forums do |t|
    t.string :name, null: false, index: { unique: true }
    t.integer :topics_count, :visits, null: false, default: 0
    t.timestamps
  end
  create_table :topics do |t|
    t.references :forum, null: false, foreign_key: true
    t.string :title, null: false
    t.integer :comments_count, :votes, null: false, default: 0
    t.timestamps
  end
  create_table :comments do |t|
    t.references :topic, null: false, foreign_key: true
    t.text :body
    t.timestamps
  end
  create_table(:tags) { |t| t.string :name, null: false, index: { unique: true } }
end

class Forum < ActiveRecord::Base
  has_many :topics, dependent: :destroy
end

class Topic < ActiveRecord::Base
  belongs_to :forum, counter_cache: true, touch: true
  has_many :comments, dependent: :destroy
end

class Comment < ActiveRecord::Base
  belongs_to :topic, counter_cache: true, touch: true
end

class Tag < ActiveRecord::Base; end

# Children come before their parents, which works only with DISABLE TRIGGER ALL.
FIXTURES = {
  'comments' => { 'first' => { 'topic' => 'welcome', 'body' => 'Hello' } },
  'topics' => {
    'welcome' => { 'forum' => 'general', 'title' => 'Welcome', 'comments_count' => 1 },
    'rules' => { 'forum' => 'general', 'title' => 'Rules' }
  },
  'forums' => { 'general' => { 'name' => 'General', 'topics_count' => 2 } }
}.freeze

def load_fixtures
  Dir.mktmpdir do |directory|
    FIXTURES.each { |table, rows| File.write("#{directory}/#{table}.yml", rows.to_yaml) }
    ActiveRecord::FixtureSet.reset_cache
    ActiveRecord::FixtureSet.create_fixtures(directory, FIXTURES.keys)
  end
end

def visit(user, round)
  topic = Topic.find_by!(title: round.even? ? 'Welcome' : 'Rules')
  topic.comments.create!(body: "#{user} in round #{round}")
  topic.reload.with_lock { topic.update!(votes: topic.votes + 1) }
  forum = Forum.first
  forum.with_lock { forum.update!(visits: forum.visits + 1) }
  own = forum.topics.create!(title: "#{user}-#{round}")
  Topic.transaction { 2.times { own.comments.create!(body: 'More') } }
  own.destroy! if round.odd?
  Tag.create_or_find_by!(name: "round #{round}")
end

def report(moment)
  puts "result #{moment}: #{[Forum, Topic, Comment, Tag].map { |model| "#{model.count} #{model.table_name}" }.join(', ')}"
  puts "result counters: #{Forum.pluck(:topics_count, :visits)}, #{Topic.sum(:comments_count)} comments, #{Topic.sum(:votes)} votes"
end

load_fixtures
ActiveRecord::Base.remove_connection
USERS.times do |user|
  fork do
    connect(user)
    ROUNDS.times { |round| visit(user, round) }
  end
end
abort 'a user has failed' unless Process.waitall.all? { |_, status| status.success? }
connect(1)
report('after the visits')
load_fixtures
report('with the fixtures again')
Forum.first.destroy!
report('without the forum')
schema = ActiveRecord::SchemaDumper.dump(ActiveRecord::Base.connection, StringIO.new).string
schema.each_line.grep_v(/^\s*(#|$)/) { |line| puts "result #{line}" }
Dir.mktmpdir do |directory|
  File.write("#{directory}/schema.rb", schema)
  load "#{directory}/schema.rb"
end
report('after loading schema.rb')
