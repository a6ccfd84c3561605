# ruby brew.rb FORMULA SYSTEM PROCESSOR PREFIX: stands in for `brew install` in the current folder, with the part of
# Homebrew's language that the formula uses.
require "digest"
require "fileutils"
require "open-uri"
require "pathname"

class Keg < Pathname
  def install(paths) = FileUtils.mv(paths, tap(&:mkpath))
end

class Formula
  FIELDS = {}
  %i[desc homepage version license url sha256].each { |name| define_singleton_method(name) { |text| FIELDS[name] = text } }
  %w[macos linux arm intel].each { |name| define_singleton_method("on_#{name}") { |&block| block.call if ARGV.include?(name) } }
  def self.test(&block) = define_method(:test, &block)

  def prefix = Keg.new(ARGV[3])
  def bin = prefix/"bin"
  def pkgshare = (prefix/"share/shoal").tap(&:mkpath)
  def system(*words) = super(*words.map(&:to_s), exception: true)
end

load ARGV[0]
archive = URI.open(Formula::FIELDS[:url]).read
abort "SHA256 mismatch" if Digest::SHA256.hexdigest(archive) != Formula::FIELDS[:sha256]
IO.popen(%w[tar -xz --strip-components 1], "w") { |tar| tar.write(archive) }
Shoal.new.tap(&:install).test
