# SPDX-License-Identifier: Apache-2.0
offline: true
strict: true
parseable: true
