#!/bin/sh
# npm run package KIND [-- ARGUMENT...]
set -e
kind=${1-}
[ $# = 0 ] || shift
version=$(node scripts/version.cjs)
case $kind in
deb | rpm | tar) npm run -s build && node "scripts/make-$kind.cjs" "$@" ;;
chart) helm package packaging/helm/udrbd --version "$version" --app-version "$version" "$@" ;;
image) podman build --build-arg "IMAGE_VERSION=$version" -t "udrbd:$version" -t udrbd -f packaging/Containerfile "$@" . ;;
*) echo 'usage: npm run package deb|rpm|tar|chart|image' >&2 && exit 2 ;;
esac
