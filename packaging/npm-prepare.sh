#!/bin/sh
# npm's `prepare` step: builds dist/npm for `npm pack` and for an installation from a git URL. The machine's Node may be too old
# for our sources, so this is a shell script.
set -eu

# npm also runs this step after it has installed the dependencies of a checkout, or of its own clone. Nothing is packed then.
[ -n "${npm_package_resolved:-}" ] && [ -z "${_PACOTE_NO_PREPARE_:-}" ] || exit 0

# With -g, npm links its temporary clone into the global folder by mistake. It would unpack the package through that link, and
# then delete the clone.
installed=${npm_config_global_prefix:-}/lib/node_modules/cocoon-net
case $(pwd -P) in */_cacache/tmp/git-clone*)
  if [ -L "$installed" ] && [ "$(readlink -f "$installed")" = "$(pwd -P)" ]; then
    rm "$installed"
    mkdir "$installed"
  fi
  ;;
esac

# The options of the user's npm command must not apply to the build's own packages.
unset npm_config_global npm_config_location npm_config_dry_run npm_config_package_lock npm_config_package_lock_only
unset npm_config_omit npm_config_production NODE_ENV
# Scripts read the output of `npm pack`.
exec >&2
test/setup/npm.sh
node_modules/.bin/node build.ts
node_modules/.bin/node packaging/npm-folder.ts
