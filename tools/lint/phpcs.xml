<?xml version="1.0"?>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<ruleset name="Leat">
  <rule ref="Generic.CodeAnalysis"/>
  <rule ref="Generic.PHP.DeprecatedFunctions"/>
  <rule ref="Generic.PHP.NoSilencedErrors"/>
  <rule ref="Generic.PHP.Syntax"/>
  <rule ref="Squiz.PHP.NonExecutableCode"/>
</ruleset>
