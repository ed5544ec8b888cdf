# shellcheck shell=sh
echo "dev-$(cat modules/name)"
